/// A server's routes below its FHIR base, read as FHIR's interactions and operations.
package struct RESTRoutes: Sendable {
    /// An entry of `CapabilityStatement.rest.operation`.
    struct Operation: Equatable {
        let name: String
        let definition: String
    }

    /// Method and path below the type, with `*` for each placeholder.
    private static let typeInteractions = [
        ("create", "POST"), ("read", "GET *"), ("vread", "GET * _history *"), ("update", "PUT *"),
        ("patch", "PATCH *"), ("delete", "DELETE *"), ("history-instance", "GET * _history"),
        ("history-type", "GET _history"), ("search-type", "GET"),
    ]
    private static let systemInteractions = [
        ("transaction", "POST"), ("batch", "POST"), ("history-system", "GET _history"),
        ("search-system", "GET"),
    ]

    /// The shapes of the routes, by their resource type: `*` for any, empty for the system.
    private var shapes: [String: [[String]]] = [:]

    /// - Parameter routes: paths are relative to the base, with placeholders in braces, such as
    ///   `{type}/{id}/_history`.
    package init(_ routes: [(method: String, path: String)]) {
        for (method, path) in routes {
            var segments = path.split(separator: "/").map { $0.hasPrefix("{") ? "*" : String($0) }
            let first = segments.first ?? ""
            let hasType = first == "*" || FHIRDefinitions.shared.isResourceType(first)
            let type = hasType ? segments.removeFirst() : ""
            shapes[type, default: []].append([method] + segments)
        }
    }

    /// Whether a route of this shape serves a type; `nil` is the system.
    func has(_ shape: String, on type: String?) -> Bool {
        let wanted = shape.split(separator: " ").map(String.init)
        return owners(type).contains { shapes[$0]?.contains(wanted) ?? false }
    }

    /// The codes of the interactions on a type, or on the system.
    func interactions(on type: String?) -> [String] {
        (type == nil ? Self.systemInteractions : Self.typeInteractions)
            .filter { has($0.1, on: type) }.map(\.0)
    }

    /// The operations on a type and its instances, or on the system, each once.
    func operations(on type: String?) -> [Operation] {
        var operations: [Operation] = []
        for owner in owners(type) {
            for shape in shapes[owner] ?? [] {
                guard let last = shape.last, last.hasPrefix("$") else { continue }
                let name = String(last.dropFirst())
                guard !operations.contains(where: { $0.name == name }) else { continue }
                operations.append(Operation(name: name, definition: Self.definition(name, owner)))
            }
        }
        return operations
    }

    /// Subscriptions are not records, so the routes for any type do not serve them.
    private func owners(_ type: String?) -> [String] {
        guard let type else { return [""] }
        return type == "Subscription" ? [type] : [type, "*"]
    }

    private static func definition(_ name: String, _ owner: String) -> String {
        let guides = "http://hl7.org/fhir/uv/"
        switch (owner, name) {
        case ("", "export"): return guides + "bulkdata/OperationDefinition/export"
        case ("", "reindex"), ("", "import"): return "urn:cairn:operation:" + name
        case ("", "run"), ("", "viewdefinition-run"):
            return "http://sql-on-fhir.org/OperationDefinition/$" + name
        case (_, "extract"): return guides + "sdc/OperationDefinition/QuestionnaireResponse-extract"
        case (_, "export"):
            return guides + "bulkdata/OperationDefinition/\(owner.lowercased())-export"
        case (_, "docref"): return "http://hl7.org/fhir/us/core/OperationDefinition/docref"
        case (_, "summary"): return guides + "ips/OperationDefinition/summary"
        case ("Subscription", _):
            return guides + "subscriptions-backport/OperationDefinition/backport-subscription-"
                + name
        default:
            let type = owner.isEmpty || owner == "*" ? "Resource" : owner
            return "http://hl7.org/fhir/OperationDefinition/\(type)-\(name)"
        }
    }
}
