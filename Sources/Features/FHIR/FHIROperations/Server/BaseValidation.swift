import FHIR
import FHIRPath

/// What `$validate` checks: the structure, as a write does, and rules that writes do not enforce.
enum BaseValidation {
    static func profile(of type: String) -> String {
        "http://hl7.org/fhir/StructureDefinition/\(type)"
    }

    static func issues(of resource: JSONView, type: String, nowMs: Int64) -> [Issue] {
        var issues = ResourceValidator().validate(resource, expectedType: type)
        guard !issues.contains(where: \.isStructural) else { return issues }
        // The structural pass knows a few invariants too; both end a finding with its key.
        let reported = Set(issues.map { $0.diagnostics.split(separator: " ").last })
        issues += Invariants.check(resource, nowMs: nowMs).filter {
            $0.code != .invariant || !reported.contains($0.diagnostics.split(separator: " ").last)
        }
        issues += ProseRules.issues(of: resource)
        let claimed = resource["meta"]?.items("profile") ?? []
        if claimed.contains(where: { $0.string != profile(of: type) }) {
            issues.append(
                Issue(
                    .notSupported, severity: .warning, at: "\(type).meta.profile",
                    "The resource was checked against base R4, not against its profiles"))
        }
        return issues
    }
}
