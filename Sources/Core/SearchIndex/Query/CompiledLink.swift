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

    /// The FHIR ids of the near resources that a far one of a reversed step refers to. The postings
    /// lead only the other way.
    func nearIds(of far: Candidate) throws -> [String] {
        var ids = [String]()
        _ = try far.hasValue(of: parameter) { value in
            if case .reference(nearType, let id) = value {
                ids.append(String(decoding: id, as: UTF8.self))
            }
            return false
        }
        return ids
    }

    /// Visits the resources at the far end of a reference in the order of creation, as rows of
    /// `Candidate.select`, until the visitor returns `false`.
    func forEachRow(of reference: Reference, _ postings: Postings, _ visit: (Row) throws -> Bool)
        throws
    {
        let target = reference.target.utf8
        guard isReverse || reference.isCanonical else {
            _ = try postings.row(selectNamed, type: farType, fhirId: reference.target) {
                try $0.integer(5) == 0 && visit($0)
            }
            return
        }
        let key =
            isReverse
            ? PostingKey.references(parameter, to: target).name(farType)
                .name(reference.isCanonical ? IndexNames.none : nearType)
            : PostingKey(.token, farType, urlParameter ?? 0, IndexNames.none).text(target)
        let select = try postings.db.statement(selectFar)
        try postings.forEachSorted(KeyScan(key)) {
            try select.first([.integer($0.resource)], read: visit) ?? true
        }
    }

    // The type tells the statements of two steps apart, so that each stays prepared.
    private lazy var selectFar =
        Candidate.select + "resources r WHERE r.id = ? AND r.type = \(farType)"
    private lazy var selectNamed =
        Candidate.select + "resources r \(Postings.ofFHIRID) AND r.type = \(farType)"
}
