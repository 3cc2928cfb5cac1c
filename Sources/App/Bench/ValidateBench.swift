import CairnKit
import Profiles
import SampleData

/// Parsing and full validation on one core, as in `cairn validate`.
enum ValidateBench {
    /// - Parameter path: a package, whose examples are validated against their profiles.
    static func run(seconds: Int, package path: String?) throws -> BenchResult {
        let package = try path.map(FHIRPackage.init(path:))
        let inputs = try (package?.examples ?? vitalSigns()).filter {
            try JSONDocument(input: $0).root["meta"]?["profile"] != nil
        }
        guard !inputs.isEmpty else {
            throw CommandFailure.usage(
                "the package has no examples with meta.profile", hint: "use US Core's package")
        }
        let validator = ProfileValidator(
            try ProfileLibrary(package.map { [$0] } ?? []), nowMs: Int64(WallClock.nowMs()))
        // This pass also compiles the profiles.
        let invalid = try inputs.count {
            validator.issues(of: try JSONDocument(input: $0).root).contains(where: \.isError)
        }
        let bound = try passes(inputs, for: .seconds(seconds) / 4) {
            ResourceValidator().validate($0)
        }
        let measured = try passes(inputs, for: .seconds(seconds)) { validator.issues(of: $0) }
        let source = package.map { "examples of \($0.id)" } ?? "sample vital signs"
        var result = BenchResult(
            name: "validate", value: Double(measured.count) / measured.seconds, unit: "resources/s",
            bound: Double(bound.count) / bound.seconds,
            boundName: "parsing and the structural check of a write, on one core", p50Ms: 0,
            p99Ms: 0, fsyncP99Ms: 0, sample: measured.count, seconds: measured.seconds,
            details: [
                .init(
                    name: "resource_bytes", words: "input: \(inputs.count) \(source),",
                    value: Double(inputs.joined().count) / Double(inputs.count),
                    unit: "bytes each"),
                .init(
                    name: "invalid", words: "with errors:", value: Double(invalid), unit: "inputs"),
            ])
        result.text = result.lines.filter { !$0.hasPrefix("latency:") }
        if path == nil { result.text?.append("for US Core, add --package with its .tgz file") }
        return result
    }

    private static func passes(
        _ inputs: [[UInt8]], for duration: Duration, _ check: (JSONView) -> [Issue]
    ) throws -> (count: Int, seconds: Double) {
        let start = ContinuousClock.now
        var count = 0
        repeat {
            for input in inputs { _ = check(try JSONDocument(input: input).root) }
            count += inputs.count
        } while ContinuousClock.now < start + duration
        return (count, (ContinuousClock.now - start).totalSeconds)
    }

    /// Those of the sample patients, declaring the R4 profile on which US Core's are based.
    private static func vitalSigns() throws -> [[UInt8]] {
        let population = SamplePopulation(seed: 1, patients: 20, hasFiles: false)
        let meta = JSONObject(["profile": ["http://hl7.org/fhir/StructureDefinition/vitalsigns"]])
        var inputs: [[UInt8]] = []
        for index in 0..<population.patients {
            let entries = population.patient(index).records.flatMap(\.uploads).flatMap(\.entries)
            for entry in entries where entry.type == "Observation" {
                let resource = try JSONDocument(parsing: entry.bytes).root
                guard resource.codes("category").contains("vital-signs") else { continue }
                inputs.append(resource.setting(["meta": meta]).bytes)
            }
        }
        return inputs
    }
}
