import FHIR
import FHIRPath
import FHIRSearch
import SearchIndex

/// A stored SearchParameter that has no effect.
package struct InactiveParameter: Equatable, Sendable {
    package let code: String
    package let base: [String]
    /// Names the resource and the cause.
    package let reason: String
    let types: Set<String>
}

/// What a SearchParameter resource defines, and whether that can be used.
///
/// The defining elements stand in the index as a mark. So the active parameters follow from the
/// index alone, before the write that changes them returns.
struct ParameterDefinition: Sendable {
    static let type = "SearchParameter"
    /// The mark's internal index parameter.
    static let parameter = "cairn-search-parameter"
    /// Active custom parameters of a member. Each is evaluated at every write of its types.
    static let activeMax = 100
    /// Longest text of a defining element. The longest expression of R4 has less than 2 KiB.
    static let elementBytesMax = 4 << 10
    /// Longest code, which errors and links repeat.
    private static let codeBytesMax = 64

    private static let elements = [
        "id", "status", "code", "base", "type", "expression", "target", "url",
    ]
    private static let kinds: [SearchKind] = [
        .token, .string, .date, .reference, .number, .quantity, .uri,
    ]
    /// The member of a mark that names an element which was left out.
    private static let oversized = "oversized"

    private let id: String
    private let custom: CustomParameter
    private let types: Set<String>
    private let problem: String?

    /// The mark of a SearchParameter; none for another resource.
    static func entries(of resource: JSONView, _ sidecar: Sidecar) -> [SearchEntry] {
        guard sidecar.type == type, sidecar.origin == nil else { return [] }
        var writer = JSONWriter()
        var tooLong: String?
        writer.beginObject()
        for name in elements {
            guard let bytes = resource[name]?.rawBytes else { continue }
            guard bytes.count <= elementBytesMax else {
                tooLong = name
                continue
            }
            writer.key(name)
            writer.raw(bytes)
        }
        if let tooLong { writer.member(oversized, tooLong) }
        writer.endObject()
        let mark = String(decoding: writer.bytes, as: UTF8.self)
        return [SearchEntry(parameter, .token(system: nil, code: mark))]
    }

    init(mark: String) throws {
        let resource = try JSONDocument(parsing: Array(mark.utf8)).root
        id = resource["id"]?.string ?? ""
        custom = CustomParameter(resource)
        types = custom.types
        if resource["status"]?.string != "active" {
            problem = "its status is not active"
        } else if let name = resource[Self.oversized]?.string {
            problem = "its \(name) is longer than \(Self.elementBytesMax) bytes"
        } else {
            problem = Self.problem(of: custom, types.sorted())
        }
    }

    private static func problem(of custom: CustomParameter, _ types: [String]) -> String? {
        let isName = custom.code.allSatisfy {
            $0.isASCII && ($0.isLetter || $0.isNumber || $0 == "-" || $0 == "_")
        }
        guard isName, custom.code.first?.isLetter == true, custom.code.count <= codeBytesMax else {
            return "its code must be a letter followed by letters, digits, - and _, "
                + "\(codeBytesMax) at most"
        }
        guard kinds.contains(where: { $0.rawValue == custom.kind }) else {
            return "its type must be one of \(kinds.map(\.rawValue).joined(separator: ", "))"
        }
        guard !types.isEmpty else { return "its base names no resource type" }
        let standard = SearchParameters.standard
        if let type = types.first(where: { standard.parameter(custom.code, of: $0) != nil }) {
            return "R4 defines this code for \(type)"
        }
        guard !custom.expression.isEmpty else { return "it has no expression" }
        do {
            let expression = try FHIRPathExpression(custom.expression)
            for base in custom.base {
                try expression.check(contextType: base, allowsChoiceNames: true)
            }
            return expression.unindexableFunction.map { "its expression must not call \($0)()" }
        } catch {
            return "its expression is invalid: \(error)"
        }
    }

    /// Decides which definitions take effect. Of two with the same code on a type, and at the
    /// limit, the resource that was created first does.
    static func select(
        _ definitions: [ParameterDefinition]
    ) -> (active: [CustomParameter], inactive: [InactiveParameter]) {
        var active: [ParameterDefinition] = []
        var inactive: [InactiveParameter] = []
        for definition in definitions {
            let custom = definition.custom
            let rival = active.first {
                $0.custom.code == custom.code && !$0.types.isDisjoint(with: definition.types)
            }
            let problem =
                definition.problem ?? rival.map { "\(type)/\($0.id) has the same code" }
                ?? (active.count < activeMax ? nil : "the limit of \(activeMax) is reached")
            guard let problem else {
                active.append(definition)
                continue
            }
            inactive.append(
                InactiveParameter(
                    code: custom.code, base: custom.base,
                    reason: "\(type)/\(definition.id) is not in effect: \(problem)",
                    types: definition.types))
        }
        return (active.map(\.custom), inactive)
    }
}
