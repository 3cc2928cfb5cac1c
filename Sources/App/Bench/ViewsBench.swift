import CairnKit
import Foundation
import SampleData
import Views

/// `cairn view run` on all cores: from an NDJSON file of the sample patients' Observations to CSV.
enum ViewsBench {
    /// The size of the file, which is read again and again.
    private static let resources = 20_000

    private static let definition = """
        {"resource": "Observation", "where": [{"path": "status != 'entered-in-error'"}], "select": [
          {"column": [
            {"name": "id", "path": "getResourceKey()"},
            {"name": "patient", "path": "subject.getReferenceKey(Patient)"},
            {"name": "encounter", "path": "encounter.getReferenceKey(Encounter)"},
            {"name": "status", "path": "status"},
            {"name": "time", "path": "effective.ofType(dateTime)"},
            {"name": "value", "path": "value.ofType(Quantity).value"},
            {"name": "unit", "path": "value.ofType(Quantity).code"},
            {"name": "category", "path": "category.coding.code.first()"}]},
          {"forEachOrNull": "code.coding.where(system = 'http://loinc.org')", "column": [
            {"name": "code", "path": "code"}, {"name": "display", "path": "display"}]}]}
        """

    static func run(seconds: Int, folder: BenchFolder) throws -> BenchResult {
        let path = folder.path + "/Observation.ndjson"
        let fileBytes = try write(to: path)
        let view = try ViewDefinition(JSONDocument(parsing: definition).root)
        let bound = try passes(for: .seconds(seconds) / 4) {
            try ResourceFile(path: path).forEachResource(for: view) { _, _ in }
        }
        var writer = TableWriter(columns: view.columns, format: .csv)
        func pass() throws {
            try ResourceFile(path: path).run(view, options: FHIRPathOptions(), into: &writer) { _ in
            }
        }
        try pass()
        let process = Int(getpid())
        let rows = writer.rowCount
        let before = ProcessUsage.residentKilobytes(process)
        let measured = try passes(for: .seconds(seconds), pass)
        let growth = Double(max(0, ProcessUsage.residentKilobytes(process) - before)) / 1_024
        var result = BenchResult(
            name: "views", value: Double(measured.resources) / measured.seconds,
            unit: "resources/s", bound: Double(bound.resources) / bound.seconds,
            boundName: "reading and parsing alone, on one core", p50Ms: 0, p99Ms: 0, fsyncP99Ms: 0,
            sample: measured.resources, seconds: measured.seconds,
            details: [
                .init(
                    name: "resource_bytes", words: "input:",
                    value: Double(fileBytes) / Double(resources), unit: "bytes per resource"),
                .init(
                    name: "rows_per_resource", words: "output:",
                    value: Double(rows) / Double(resources), unit: "rows per resource"),
                .init(
                    name: "memory_growth_mib", words: "memory grew after the first pass by",
                    value: growth, unit: "MiB"),
            ])
        // There are no requests, and nothing is stored.
        result.text = result.lines.filter { !$0.hasPrefix("latency:") }
        return result
    }

    private static func passes(
        for duration: Duration, _ pass: () throws -> Void
    ) rethrows -> (resources: Int, seconds: Double) {
        let start = ContinuousClock.now
        var count = 0
        repeat {
            try pass()
            count += resources
        } while ContinuousClock.now < start + duration
        return (count, (ContinuousClock.now - start).totalSeconds)
    }

    /// Gives the file's size.
    private static func write(to path: String) throws -> Int {
        let population = SamplePopulation(
            seed: 1, patients: SamplePopulation.patientsMax, hasFiles: false)
        var lines: [[UInt8]] = []
        for index in 0..<population.patients where lines.count < resources {
            let entries = population.patient(index).records.flatMap(\.uploads).flatMap(\.entries)
            lines += entries.filter { $0.type == "Observation" }.map { $0.bytes + [0x0a] }
        }
        let bytes = lines.prefix(resources).flatMap { $0 }
        try FileWriting.write(bytes, to: path)
        return bytes.count
    }
}
