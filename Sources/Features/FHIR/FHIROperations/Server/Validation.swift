import AccessPolicy
import FHIR
import FHIRAPI
import FHIRPath
import HTTPKit
import NodeSupport

extension OperationHandler {
    /// `$validate`. The body is the resource, or Parameters around it. Findings are no failure of
    /// the operation: they come with status 200.
    func validate(body: [UInt8]) async throws -> [UInt8] {
        let type = try call.resourceType()
        let id = call.arguments.count > 1 ? try call.resourceID() : nil
        var root: JSONView?
        do throws(JSONError) {
            if !body.isEmpty { root = try JSONDocument(input: body).root }
        } catch {
            return OperationOutcome.json([Issue(.structure, severity: .fatal, error.description)])
        }
        let isWrapped = root.map { Self.isInput($0, validating: type) } ?? false
        let input = try OperationInput(call, parameters: isWrapped ? root : nil)
        let mode = try Self.mode(input, type: type, id: id)
        var resource = isWrapped ? try input.structures("resource").first : root
        if let id, mode == "delete" || resource == nil && mode != "create" && mode != "update" {
            resource = try Record(try await reader.read(type: type, id: id)).resource
        }
        guard let resource else {
            throw NodeError(
                .badRequest, "there is no resource to validate",
                hint: "send it as the body, or as the parameter resource")
        }
        guard mode != "delete" else { return OperationOutcome.json([]) }
        var issues = BaseValidation.issues(
            of: resource, type: type, nowMs: Int64(clamping: clock()))
        if mode == "update", resource["id"] == nil || id != nil && resource["id"]?.string != id {
            issues.append(
                Issue(.invalid, at: "\(type).id", "An update requires the id of its URL"))
        }
        return OperationOutcome.json(issues)
    }

    /// Whether a body holds the operation's parameters. Parameters can be validated themselves.
    private static func isInput(_ body: JSONView, validating type: String) -> Bool {
        guard body["resourceType"]?.string == "Parameters" else { return false }
        let names = body.items("parameter").map { $0["name"]?.string ?? "" }
        return type != "Parameters"
            || names.contains("resource") && names.allSatisfy { parameterNames.contains($0) }
    }

    private static let parameterNames = ["resource", "mode", "profile"]

    private static func mode(_ input: OperationInput, type: String, id: String?) throws -> String? {
        try input.allow(parameterNames)
        let mode = try input.text("mode")
        guard [nil, "create", "update", "delete", "profile"].contains(mode) else {
            throw OperationInput.malformed("mode", expected: "create, update, delete or profile")
        }
        guard mode != "delete" || id != nil else {
            throw NodeError(.badRequest, "mode delete requires an id in the URL")
        }
        let base = BaseValidation.profile(of: type)
        let profile = try input.text("profile")
        guard [nil, base, "\(base)|\(FHIRDefinitions.fhirVersion)"].contains(profile) else {
            let text = "validation against profiles is not supported, except \(base)"
            throw NodeError(.badRequest, text, issues: [Issue(.notSupported, text)])
        }
        return mode
    }
}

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
