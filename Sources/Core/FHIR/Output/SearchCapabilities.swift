/// The search parameters and includes in a CapabilityStatement.
package struct SearchCapabilities: Sendable {
    /// One `searchParam`.
    package struct Parameter: Sendable {
        let name: String
        let kind: SearchKind
        let definition: String?
        let targets: [String]

        /// - Parameters:
        ///   - definition: the canonical URL of its SearchParameter.
        ///   - targets: the types that a reference may name; empty for any.
        package init(name: String, kind: SearchKind, definition: String?, targets: [String] = []) {
            self.name = name
            self.kind = kind
            self.definition = definition
            self.targets = targets
        }

        fileprivate var json: JSONObject {
            JSONObject(["name": name, "definition": definition, "type": kind.rawValue])
        }
    }

    /// Every type has these, so they are listed once, for the server. `_id` and `_lastUpdated` are
    /// also listed with each type, where clients look for them.
    private static let commonNames = ["_profile", "_security", "_source", "_tag"]
    /// References to any type would fill each `searchRevInclude`, and are left to its `*`. US Core
    /// asks for this one by name.
    private static let provenance = "Provenance:target"

    private let parameters: [String: [Parameter]]
    private let hasFullText: Bool
    private var reverseIncludes: [String: [String]] = [:]

    /// - Parameters:
    ///   - parameters: by the resource types that can be searched.
    ///   - hasFullText: whether `_text` and `_content` work.
    package init(parameters: [String: [Parameter]] = [:], hasFullText: Bool = false) {
        self.parameters = parameters
        self.hasFullText = hasFullText
        for (source, list) in parameters.sorted(by: { $0.key < $1.key }) {
            for parameter in list where parameter.kind == .reference {
                let name = "\(source):\(parameter.name)"
                let targets = name == Self.provenance ? Array(parameters.keys) : parameter.targets
                for target in targets { reverseIncludes[target, default: []].append(name) }
            }
        }
    }

    /// The search members of one `rest.resource`.
    func members(of type: String) -> JSONObject {
        guard let own = parameters[type] else { return JSONObject() }
        let includes = own.filter { $0.kind == .reference }.map { "\(type):\($0.name)" }
        return JSONObject([
            "searchInclude": includes.isEmpty ? nil : ["*"] + includes,
            "searchRevInclude": ["*"] + reverseIncludes[type, default: []],
            "searchParam": own.filter { !Self.commonNames.contains($0.name) }.map(\.json),
        ])
    }

    /// `rest.searchParam`: what all types have.
    var common: [JSONObject] {
        let names = ["_id", "_lastUpdated"] + Self.commonNames
        var common = parameters.values.first?.filter { names.contains($0.name) } ?? []
        if hasFullText {
            let base = "http://hl7.org/fhir/SearchParameter/"
            common += [
                Parameter(name: "_text", kind: .string, definition: base + "DomainResource-text"),
                Parameter(name: "_content", kind: .string, definition: base + "Resource-content"),
            ]
        }
        if !common.isEmpty {
            common.append(Parameter(name: "_filter", kind: .special, definition: nil))
        }
        return common.map(\.json)
    }
}
