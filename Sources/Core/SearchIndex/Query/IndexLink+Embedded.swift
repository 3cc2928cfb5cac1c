/// Chains into embedded resources: contained ones, and the entries of a document or message.
///
/// The outer resource has these entries for each, under `embeddedName`: a token to seek by, a group
/// with the embedded resource's own entries, and its references to stored resources.
extension IndexLink {
    /// The token that marks a resource with an embedded target.
    package static let embeddedMark = SearchValue.token(system: nil, code: "#")

    /// What the entries of this step's embedded targets are called.
    package var embeddedName: String { parameter + "#" + type }

    /// What an entry of an embedded resource is called in the outer one.
    package static func name(of entry: String, inside embedded: String) -> String {
        embedded + "." + entry
    }

    /// Holds where an embedded target matches `inner`.
    func embedded(_ inner: IndexClause) -> IndexClause {
        let inside = IndexClause.all([
            .token(parameter: embeddedName, anyOf: [.noSystem(code: "#")]),
            .group(parameter: embeddedName, inner),
        ])
        return .anyOf([inside] + inner.chains(leaving: embeddedName))
    }
}

extension IndexClause {
    /// Its chains from an embedded resource to stored ones, as chains of the outer resource.
    package func chains(leaving embedded: String) -> [IndexClause] {
        switch self {
        case .chain(let link, let inner):
            let outer = IndexLink(
                parameter: IndexLink.name(of: link.parameter, inside: embedded), type: link.type,
                hasCanonicals: link.hasCanonicals)
            return [.chain(outer, inner)]
        case .any(let clauses): return clauses.flatMap { $0.chains(leaving: embedded) }
        default: return []
        }
    }
}
