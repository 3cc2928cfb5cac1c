import LedgerCore

/// Checked tokens, by the digest of their end: a busy client costs one check per token.
///
/// Holds no whole token, and so nothing to log in with. Bounded: when full, the oldest entry
/// goes. Time and audience are checked on every use, so an entry can only save work.
struct TokenCache: Sendable {
    struct Entry {
        /// The text before the `secretCharacters`.
        let start: String
        let token: VerifiedToken
    }

    /// The end of a token that is kept only as a digest: its ECDSA signature's s.
    static let secretCharacters = 44

    let capacity: Int
    private var entries = [Digest: Entry]()
    /// Digests in the order of arrival; a ring once it is full.
    private var order = [Digest]()
    private var oldest = 0

    init(capacity: Int) {
        precondition(capacity > 0)
        self.capacity = capacity
    }

    var count: Int { entries.count }

    /// A token seen before. An expired one is forgotten.
    mutating func find(_ name: Digest, nowSeconds: Int64) -> Entry? {
        guard let found = entries[name] else { return nil }
        guard nowSeconds < found.token.claims.expiresSeconds else {
            entries[name] = nil
            return nil
        }
        return found
    }

    mutating func insert(_ name: Digest, _ new: Entry) {
        guard entries.updateValue(new, forKey: name) == nil else { return }
        if order.count < capacity {
            order.append(name)
            return
        }
        entries[order[oldest]] = nil
        // Set again, in case the evicted digest is this same one, expired and reinserted.
        entries[name] = new
        order[oldest] = name
        oldest = (oldest + 1) % capacity
    }
}
