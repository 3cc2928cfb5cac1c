import FHIR
import Identity

/// The parameters of an OAuth request: none may repeat, unknown ones are ignored, and an empty one
/// counts as absent (RFC 6749 section 3.1).
struct OAuthForm {
    private let values: [String: String]

    /// Reads a query, or a form.
    ///
    /// - Parameter once: the names that must not repeat; `nil` for all.
    init(_ text: String, once: Set<String>? = nil) throws(OAuthError) {
        guard let pairs = try? QueryString.pairs(text).filter({ !$0.value.isEmpty }) else {
            throw OAuthError(.invalidRequest, "the parameters are malformed")
        }
        values = Dictionary(
            pairs.map { ($0.name, $0.value) }, uniquingKeysWith: { first, _ in first })
        let counted = pairs.map(\.name).filter { once?.contains($0) ?? true }
        guard Set(counted).count == counted.count else {
            throw OAuthError(.invalidRequest, "a parameter is repeated")
        }
    }

    subscript(_ name: String) -> String? { values[name] }

    func require(_ name: String) throws(OAuthError) -> String {
        guard let value = values[name] else {
            throw OAuthError(.invalidRequest, "\(name) is missing")
        }
        return value
    }
}
