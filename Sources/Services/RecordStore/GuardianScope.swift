package import Contracts
import FHIR
import NodeSupport

/// What a guardian may see and decide for a patient, from an extension of the RelatedPerson.
package struct GuardianScope: Hashable, Sendable {
    /// Sensitivity classes hidden from the guardian.
    package var except = Choice<Sensitivity>.none
    /// Whether the guardian may make decisions as well as read.
    package var decides = true

    private static let url = "urn:cairn:guardian-scope"
}

extension GuardianScope {
    /// Reads the extension; without it, the scope is unrestricted.
    ///
    /// - Throws: `NodeError`: `unprocessable` for an invalid extension, since its author meant to
    ///   restrict something.
    init(of relatedPerson: JSONView) throws {
        func scopes(_ name: String) -> [JSONView] {
            relatedPerson[name]?.elements.filter { $0["url"]?.string == GuardianScope.url } ?? []
        }
        let found = scopes("extension")
        guard found.count <= 1, scopes("modifierExtension").isEmpty else {
            throw GuardianScope.problem
        }
        guard let scope = found.first else { return }
        let parts = scope.items("extension")
        guard !parts.isEmpty, GuardianScope.has(scope, only: ["url", "extension"]) else {
            throw GuardianScope.problem
        }
        var classes: [Sensitivity] = []
        for part in parts {
            guard GuardianScope.has(part, only: ["url", "valueCode"]),
                let code = part["valueCode"]?.string
            else { throw GuardianScope.problem }
            switch (part["url"]?.string, Sensitivity(rawValue: code)) {
            case ("except"?, let one?): classes.append(one)
            case ("acts"?, _) where code == "read": decides = false
            default: throw GuardianScope.problem
            }
        }
        except = Choice(classes)
    }

    private static func has(_ object: JSONView, only names: Set<String>) -> Bool {
        object.members.allSatisfy { key, _ in names.contains(key.string ?? "") }
    }

    private static var problem: NodeError {
        NodeError(
            .unprocessable, "the RelatedPerson's extension \(url) is not valid",
            hint: "allowed sub-extensions are except, with a sensitivity class as valueCode ("
                + Choice<Sensitivity>.all.codes.joined(separator: ", ")
                + "), and acts with the valueCode read; docs/reference/access-rules.md has an "
                + "example"
        )
    }
}
