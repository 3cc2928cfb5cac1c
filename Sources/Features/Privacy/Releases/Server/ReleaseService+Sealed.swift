import CairnKit
import FoundationEssentials
import ReleasesContract

extension ReleaseService {
    /// An entry with the patients and guardians whom this member knows in place of their seals,
    /// each with their newest answer and the key that signed it.
    func unsealed(_ stored: WireReleaseState) throws -> WireReleaseState {
        var entry = try withAsker(stored)
        guard Identifier(entry.asked.holder) == member else { return entry }
        for stamp in stored.stamps.sorted(by: { $0.untilMs < $1.untilMs })
        where stamp.person.count == SealedSigner.personBytes {
            guard let person = Identifier(state.unsealed(stamp.person)),
                let signed = Digest(stamp.key)
            else { continue }
            // Without its transaction an answer has no key, and she is asked again.
            let key = try records.reader.transaction(signed).map { state.signed($0.transaction) }?
                .stamps.first?.key
            entry.stamps.removeAll { $0 == stamp }
            entry.stamps.add(
                key ?? signed, of: person, untilMs: stamp.untilMs,
                refusal: stamp.refusal.isEmpty ? nil : stamp.refusal)
        }
        return entry
    }

    /// The holder knows another member's patient by the card with which she prepared her request.
    func withAsker(_ stored: WireReleaseState) throws -> WireReleaseState {
        guard stored.person.count == SealedSigner.personBytes else { return stored }
        var entry = stored
        if Identifier(entry.member) == member {
            entry.person = state.unsealed(entry.person)
        } else if let person = try kept(for: entry)?.person,
            try state.person(person)?.member == entry.member
        {
            entry.person = person.bytes.field
        }
        return entry
    }
}
