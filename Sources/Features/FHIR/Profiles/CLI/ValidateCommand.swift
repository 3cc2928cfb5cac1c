import CairnKit

struct ValidateCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        "validate", "Check FHIR resources against R4 and profiles, offline.",
        discussion: """
            Checks each resource against R4, its meta.profile and every --profile. Exits with 1 \
            if there is an error. What cannot be checked is a warning. See docs/guides/profiles.md.
            """, examples: "patient.json --package us-core.tgz",
        "summary.json --package ips.tgz --profile Bundle-uv-ips")

    @Argument(help: "Files of FHIR JSON, NDJSON or XML, and folders of them.") var paths: [String]

    @Option(
        name: .customLong("package"),
        help: "A FHIR package, or a file or folder of definitions. Can be repeated.")
    var packages: [String] = []

    @Option(
        name: .customLong("profile"), help: "A canonical URL or its last part. Can be repeated.")
    var profiles: [String] = []

    @Flag(help: "Only warn of extensions that no package defines.")
    var allowUnknownExtensions = false

    @OptionGroup var output: OutputOptions

    func run() throws {
        let library = try ProfileLibrary(packages.map(FHIRPackage.init(path:)))
        var validator = ProfileValidator(library, nowMs: Int64(WallClock.nowMs()))
        validator.demanded = try CommandFailure.telling {
            try profiles.map { [try library.profile(named: $0)] }
        }
        validator.allowsUnknownExtensions = allowUnknownExtensions
        if !packages.isEmpty { validator.targets = try ResourceFiles.targets(in: paths + packages) }
        var results: [JSONObject] = []
        var count = 0
        var errors = 0
        var warnings = 0
        for path in try paths.flatMap(ResourceFiles.list) {
            for (place, parsed) in try ResourceFiles.read(path) {
                let issues = issues(of: parsed, validator)
                count += 1
                errors += issues.count(where: \.isError)
                warnings += issues.count { $0.severity == .warning }
                guard !output.json else {
                    let outcome = JSONValue.raw(OperationOutcome.json(issues)[...])
                    results.append(JSONObject(["place": place, "outcome": outcome]))
                    continue
                }
                for issue in issues {
                    let parts = [
                        place, issue.severity.rawValue, issue.expression, issue.diagnostics,
                    ]
                    Output.line(parts.compactMap { $0 }.joined(separator: ": "))
                }
            }
        }
        if output.json {
            Output.json(
                JSONObject(["errors": errors, "warnings": warnings, "results": results]).bytes)
        } else {
            Output.line(
                "\(Counted.text(count, "resource")) checked: \(Counted.text(errors, "error")), "
                    + Counted.text(warnings, "warning"))
        }
        if errors > 0 { throw QuietExit(status: .checkFailed) }
    }

    private func issues(of parsed: Result<JSONView, any Error>, _ validator: ProfileValidator)
        -> [Issue]
    {
        do {
            let resource = try parsed.get()
            // R4's advice to add a narrative would otherwise repeat for each entry of a Bundle.
            let issues = validator.issues(of: resource).filter {
                !$0.diagnostics.hasSuffix("(dom-6)") || $0.expression == resource.resourceType
            }
            guard !packages.isEmpty, profiles.isEmpty, resource["meta"]?["profile"] == nil,
                ProfileValidator.definitionLinks[resource.resourceType ?? ""] == nil
            else {
                return issues
            }
            let text = "Not checked against a profile: it has no meta.profile, so use --profile"
            return issues + [
                Issue(.notSupported, severity: .warning, at: resource.resourceType, text)
            ]
        } catch {
            return [Issue(.structure, "\(error)")]
        }
    }
}
