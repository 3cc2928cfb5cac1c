extension IndexSort {
    /// Sort key bytes for an unindexed resource; empty for `creation`. No key is a prefix of
    /// another, so a tie-breaker may follow.
    ///
    /// - Parameter entries: with `_id` and `_lastUpdated`, as for `IndexClause.holds`.
    package func key(of entries: [SearchEntry]) -> [UInt8] {
        let keys: [SortKey] =
            switch self {
            case .creation: []
            case .lastUpdatedAscending: [SortKey(.lastUpdated)]
            // The exact reverse of the ascending order, ties too.
            case .lastUpdatedDescending:
                [SortKey(.lastUpdated, isDescending: true), SortKey(.fhirId, isDescending: true)]
            case .keys(let keys): keys
            }
        return keys.flatMap { $0.bytes(of: entries) }
    }
}

extension SortKey {
    fileprivate func bytes(of entries: [SearchEntry]) -> [UInt8] {
        let parameters =
            switch values {
            case .fhirId: ["_id"]
            case .lastUpdated: ["_lastUpdated"]
            case .ranges(let names), .strings(let names), .codes(let names): names
            }
        let candidates = entries.filter { parameters.contains($0.parameter) }
            .compactMap { entry -> [UInt8]? in
                switch entry.value {
                case .date(let low, let high, _): bytes(isDescending ? high : low)
                case .string(let text): bytes(IndexText.fold(text).utf8)
                case .token(_, let code), .reference(_, let code): bytes(code.utf8)
                case .text, .group: nil
                }
            }
        return candidates.min { $0.lexicographicallyPrecedes($1) } ?? [1]
    }
}
