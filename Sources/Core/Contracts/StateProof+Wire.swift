package import LedgerCore

extension WireProvenState {
    /// The proof of the entry with this key, without the header leaf that carries the state root.
    package init(key: [UInt8], proof: StateProof) {
        self.init()
        self.key = key.field
        switch proof.place {
        case .present(let value):
            present = true
            self.value = value.field
        case .empty: break
        case .other(let path, let value):
            otherPath = path.bytes.field
            otherValue = value.field
        }
        path = proof.siblings.map { $0.bytes.field }
    }

    /// The decoded proof; `nil` if it is malformed.
    package var proof: StateProof? {
        guard path.count <= StateProof.siblingsMax, let siblings = [Digest](fields: path) else {
            return nil
        }
        if present {
            guard otherPath.isEmpty, otherValue.isEmpty else { return nil }
            return StateProof(place: .present(value: [UInt8](value)), siblings: siblings)
        }
        guard value.isEmpty else { return nil }
        if otherPath.isEmpty {
            return otherValue.isEmpty ? StateProof(place: .empty, siblings: siblings) : nil
        }
        return Digest(otherPath).map {
            StateProof(place: .other(path: $0, value: [UInt8](otherValue)), siblings: siblings)
        }
    }
}

extension [Digest] {
    /// Reads a Merkle path; `nil` unless each field has 32 bytes.
    package init?(fields: [some Sequence<UInt8>]) {
        self = fields.compactMap { Digest($0) }
        guard count == fields.count else { return nil }
    }
}
