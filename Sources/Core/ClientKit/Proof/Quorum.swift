import Contracts
import LedgerCore

/// The members' agreement on the checkpoint.
enum Quorum {
    /// Throws unless a quorum of validators cosigned and every signature line is a valid member
    /// signature. An unchecked line could be altered unnoticed.
    static func check(
        _ checkpoint: Checkpoint, members: [Identifier: [UInt8]], rule: FinalityRule,
        report: inout ProofReport
    ) throws(ProofRefusal) {
        var cosigned = Set<String>()
        var times = [UInt64]()
        let keys = members.map { member, key in
            NoteKey(
                name: "\(checkpoint.origin)/\(member)", algorithm: .cosignature, publicKey: key)
        }
        let validators = Set(rule.validators.map { "\(checkpoint.origin)/\($0)" })
        for signature in checkpoint.signatures {
            var alone = checkpoint
            alone.signatures = [signature]
            guard let key = keys.first(where: { $0.name == signature.name }),
                let timeSeconds = key.verify(alone), cosigned.insert(key.name).inserted
            else {
                throw ProofRefusal(
                    .cosignatureInvalid, "a signature on the checkpoint is not a member's")
            }
            if validators.contains(key.name) { times.append(timeSeconds) }
        }
        let noun = validators.count == members.count ? "members" : "validators"
        let count = "\(times.count) of \(validators.count) \(noun)"
        let quorum = rule.quorum
        let required = rule.required
        guard let seconds = seconds(times, required: required) else {
            throw ProofRefusal(
                .quorumMissing, "\(count) cosigned; the \(quorum.name) quorum is \(required)")
        }
        report.checkpointSeconds = seconds
        report.checkpointSize = checkpoint.size
        let strict = quorum == .majority ? "" : ", \(quorum.name) quorum"
        report.add("checkpoint", "\(checkpoint.size) leaves, \(count)\(strict)")
    }

    /// The latest time at or after which a quorum of the keys signed, in seconds since 1970; `nil`
    /// without a quorum.
    static func seconds(
        _ checkpoint: Checkpoint, _ keys: [NoteKey], _ quorum: WireFinalityQuorum
    ) -> UInt64? {
        seconds(
            keys.compactMap { $0.verify(checkpoint) }, required: quorum.required(of: keys.count))
    }

    private static func seconds(_ times: [UInt64], required: Int) -> UInt64? {
        times.count >= required ? times.sorted(by: >)[required - 1] : nil
    }
}

extension WireFinalityQuorum {
    /// The share of the signers, for messages.
    var words: String { self == .majority ? "a majority" : "more than two thirds" }
}
