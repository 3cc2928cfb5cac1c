import CairnKit
import Terminology

struct ValidateOperation: RouteHandler {
    let context: RouteContext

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
        let mode = try Self.mode(input, id: id)
        var resource = isWrapped ? try input.structures("resource").first : root
        if let id, mode == "delete" || resource == nil && mode != "create" && mode != "update" {
            let stored = try await reader.read(type: type, id: id)
            resource = try JSONDocument(parsing: try ResourceResponse.json(stored)).root
        }
        guard let resource else {
            throw NodeError(
                .badRequest, "there is no resource to validate",
                hint: "send it as the body, or as the parameter resource")
        }
        guard mode != "delete" else { return OperationOutcome.json([]) }
        var validator = try await ProfileValidator(context)
        let library = validator.library
        validator.definitions = try await definitions(for: resource)
        validator.demanded = try input.texts("profile").map { [try library.profile(named: $0)] }
        if mode == "create" || mode == "update" {
            validator.isForWrite = true
            validator.allowsUnknownExtensions = true
            validator.demanded.append(try node.profiles.settings().profiles(for: type, in: library))
        }
        var issues = try await BlockingPool.run { [validator] in
            validator.issues(of: resource, type: type)
        }
        if mode == "update", resource["id"] == nil || id != nil && resource["id"]?.string != id {
            issues.append(
                Issue(.invalid, at: "\(type).id", "An update requires the id of its URL"))
        }
        return OperationOutcome.json(issues)
    }

    /// The definitions that a resource or its parts name, if the caller may read them.
    private func definitions(for resource: JSONView) async throws -> [String: JSONView] {
        var pending = [resource]
        var asked = Set<String>()
        var found = [String: JSONView]()
        while let next = pending.popLast() {
            pending += ["contained", "entry", "parameter", "part", "resource"].flatMap(next.items)
            guard let (member, type) = ProfileValidator.definitionLinks[next.resourceType ?? ""]
            else { continue }
            for name in next.strings(member)
            where asked.count < ValidationLimits.definitionsMax && !name.hasPrefix("#")
                && asked.insert(name).inserted
            {
                do {
                    found[name] = try await DefinitionResolver(reader).definition(
                        type, name, in: next)
                } catch let error as NodeError where error.code == .forbidden {
                    // The validator reports it as not available.
                }
            }
        }
        return found
    }

    /// Whether a body holds the operation's parameters. Parameters can be validated themselves.
    private static func isInput(_ body: JSONView, validating type: String) -> Bool {
        guard body["resourceType"]?.string == "Parameters" else { return false }
        let names = body.items("parameter").map { $0["name"]?.string ?? "" }
        return type != "Parameters"
            || names.contains("resource") && names.allSatisfy { parameterNames.contains($0) }
    }

    private static let parameterNames = ["resource", "mode", "profile"]

    private static func mode(_ input: OperationInput, id: String?) throws -> String? {
        try input.allow(["resource", "mode"], repeated: ["profile"])
        let mode = try input.text("mode")
        guard [nil, "create", "update", "delete", "profile"].contains(mode) else {
            throw OperationInput.malformed("mode", expected: "create, update, delete or profile")
        }
        guard mode != "delete" || id != nil else {
            throw NodeError(.badRequest, "mode delete requires an id in the URL")
        }
        return mode
    }
}
