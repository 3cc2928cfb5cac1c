import SQLite

/// One step of a chain within one query, and what is known so far of the resources at its far end.
final class CompiledLink {
    let nearType: Int64
    let farType: Int64
    let farName: String
    /// The reference: of the near resource, or of the far one where the step is reversed.
    let parameter: Int64
    /// `IndexLink.urlParameter`, where references may be canonical.
    let urlParameter: Int64?
    let isReverse: Bool
    /// What must hold at the far end.
    let inner: CompiledClause
    /// For each reference followed, the resources that satisfy the chain, starting with this step's
    /// far end; empty if it does not match.
    var known: [Reference: [IndexRow]] = [:]

    struct Reference: Hashable {
        /// An id, or else a canonical URL.
        let target: String
        let isCanonical: Bool
    }

    /// `nil` if nothing can match.
    init?(
        _ link: IndexLink, from nearType: Int64, _ inner: IndexClause, isReverse: Bool,
        _ names: IndexNames, _ db: Database
    ) throws {
        guard let farType = try names.number(.type, link.type, db),
            let parameter = try names.number(.parameter, link.parameter, db)
        else { return nil }
        self.inner = try CompiledClause(inner, type: farType, names, db)
        guard !self.inner.isNever else { return nil }
        self.nearType = nearType
        self.farType = farType
        farName = link.type
        self.parameter = parameter
        self.isReverse = isReverse
        urlParameter =
            link.hasCanonicals ? try names.number(.parameter, IndexLink.urlParameter, db) : nil
    }

    /// The references that lead from a candidate, or may lead to it.
    func references(of candidate: Candidate) throws -> [Reference] {
        var found = isReverse ? [Reference(target: candidate.fhirId, isCanonical: false)] : []
        guard let wanted = isReverse ? urlParameter : parameter else { return found }
        _ = try candidate.hasValue(of: wanted) { value in
            switch value {
            case .reference(farType, let id):
                found.append(
                    Reference(target: String(decoding: id, as: UTF8.self), isCanonical: false))
            case .reference(IndexNames.none, let url) where urlParameter != nil, .token(_, let url):
                found.append(
                    Reference(target: String(decoding: url, as: UTF8.self), isCanonical: true))
            default: break
            }
            return false
        }
        return found
    }

    /// The resources at the far end of a reference.
    func rows(of reference: Reference, _ db: Database) throws -> RowCursor {
        let joined = "k CROSS JOIN resources r ON r.id = k.resource WHERE k.type = \(farType) AND"
        let source =
            if isReverse {
                "refs \(joined) k.parameter = \(parameter) AND k.target = ? AND k.target_type = "
                    + "\(reference.isCanonical ? IndexNames.none : nearType)"
            } else if reference.isCanonical {
                "tokens \(joined) k.parameter = \(urlParameter ?? 0) AND k.code = ? AND k.system = "
                    + "\(IndexNames.none)"
            } else {
                "resources r WHERE r.type = \(farType) AND r.fhir_id = ? AND +r.deleted = 0"
            }
        return try db.rows(Candidate.select + source, [.text(reference.target)])
    }

    /// `targets(entries, parameter, type)`: the ids that a resource refers to, as a JSON array. The
    /// table of references leads only the other way.
    @Sendable static func targets(_ arguments: Database.Arguments) -> String {
        let parameter = arguments.integer(1)
        let wanted = arguments.integer(2)
        var ids = [String]()
        _ = PackedView.forEach(arguments.buffer(0)) { bytes in
            if let entry = PackedView(bytes), entry.parameter == parameter,
                case .reference(let type, let id) = entry.value, type == wanted
            {
                // Logical ids need no escapes.
                ids.append("\"\(String(decoding: id, as: UTF8.self))\"")
            }
            return true
        }
        return "[\(ids.joined(separator: ","))]"
    }
}
