import FHIR
import NodeSupport

/// The query of a FHIR request, split into general and interaction-specific parameters.
package struct FHIRParameters {
    /// `_format`.
    package private(set) var format: String?
    /// The interaction's own parameters; it must refuse unknown ones.
    package private(set) var rest: [(name: String, value: String)] = []

    package init(_ pairs: [(name: String, value: String)]) {
        for pair in pairs {
            switch pair.name {
            case "_format": if !pair.value.isEmpty { format = pair.value }
            case "_pretty": break
            default: rest.append(pair)
            }
        }
    }

    /// Refuses unknown parameters, since ignoring one would silently change the result.
    package func requireOnly(_ names: Set<String>) throws {
        guard let unknown = rest.first(where: { !names.contains($0.name) }) else { return }
        let isName = unknown.name.utf8.count <= 64 && unknown.name.utf8.allSatisfy { $0 > 0x20 }
        let name = isName ? " \(unknown.name)" : ""
        throw NodeError(
            .badRequest, "unknown parameter\(name)", hint: "remove it from the request",
            issues: [])
    }

    package func value(_ name: String) -> String? { rest.first { $0.name == name }?.value }
}

extension Call {
    /// Parameters and media types of a request that is answered with FHIR JSON.
    package func fhirParameters() throws -> FHIRParameters {
        let parameters = FHIRParameters(try self.parameters())
        try ContentNegotiation.requireJSON(self, format: parameters.format)
        return parameters
    }

    /// The resource type that the path names.
    package func resourceType() throws -> String {
        let type = argument(0)
        guard FHIRDefinitions.shared.isResourceType(type) else {
            throw NodeError(.notFound, FHIRDefinitions.shared.unknownTypeMessage(type))
        }
        return type
    }

    /// A logical id of the path.
    package func resourceID(_ index: Int = 1) throws -> String {
        let id = argument(index)
        guard ReferenceTarget.isID(id) else {
            throw NodeError(
                .badRequest, "invalid FHIR id",
                hint: "ids have 1 to 64 letters, digits, hyphens and dots")
        }
        return id
    }
}
