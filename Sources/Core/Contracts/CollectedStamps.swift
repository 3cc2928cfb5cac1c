package import LedgerCore

extension [WireProposalStamp] {
    /// Adds a person's signature, replacing their earlier one.
    ///
    /// - Parameters:
    ///   - untilMs: the latest time at which it can have been made.
    ///   - refusal: the reason; `nil` approves.
    package mutating func add(
        _ key: Digest, of person: Identifier, untilMs: UInt64, refusal: String?
    ) {
        removeAll { Identifier($0.person) == person }
        var stamp = WireProposalStamp()
        stamp.person = person.bytes.field
        stamp.key = key.bytes.field
        stamp.untilMs = untilMs
        stamp.refusal = refusal ?? ""
        append(stamp)
        sort { $0.person.lexicographicallyPrecedes($1.person) }
    }
}

extension SignaturePolicy.Ballot {
    /// Collects the signatures whose keys are not revoked, with the signers' current roles.
    package init(
        _ stamps: [WireProposalStamp], at member: Identifier, sinceMs: UInt64, _ state: StateOverlay
    ) throws {
        self.init(approved: [], refused: [], member: member, sinceMs: sinceMs)
        for stamp in stamps {
            guard let key = Digest(stamp.key), let person = Identifier(stamp.person),
                let entry = try state.value(.key(key), as: WireKeyState.self), !entry.revoked,
                let signer = try Authority.signer(person, state, untilMs: stamp.untilMs)
            else { continue }
            if stamp.refusal.isEmpty {
                approved.append(signer)
            } else {
                refused.append(signer)
            }
        }
    }
}
