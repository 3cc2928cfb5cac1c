package import LedgerCore

/// A verifier's trust anchor, from a file obtained independently of the proof.
package enum ProofTrust: Sendable {
    /// The network's founding file.
    case genesis([UInt8])
    /// Members' checkpoint keys in C2SP format, one per line. This quorum of them must have signed,
    /// whatever quorum the proof shows, because a prover can omit a vote.
    case keys([NoteKey], quorum: WireFinalityQuorum = .majority)

    /// Most keys in a file; a network has some hundred members.
    package static let keysMax = 1_000

    /// Why a file is no trust file.
    package enum Problem: Error, Hashable, Sendable {
        case neither
        case tooManyKeys
        case repeatedKey(String)
    }

    /// Parses a genesis file, or checkpoint keys, one per line, where `#` begins a comment. The
    /// log's own key, which discovery also lists, is ignored: only members' cosignatures make a
    /// checkpoint final. A line `quorum two-thirds` requires more than two thirds of the keys.
    package init(file bytes: [UInt8]) throws(Problem) {
        if (try? Genesis(bytes: bytes)) != nil {
            self = .genesis(bytes)
            return
        }
        guard bytes.count <= Checkpoint.noteBytesMax,
            let text = String(validating: bytes, as: UTF8.self)
        else { throw .neither }
        var keys = [NoteKey]()
        var quorum = WireFinalityQuorum.majority
        let lines = text.split(whereSeparator: \.isNewline).map {
            $0.split { $0 == " " || $0 == "\t" }.joined(separator: " ")
        }
        for line in lines where !line.isEmpty && !line.hasPrefix("#") {
            if line == "quorum two-thirds" {
                quorum = .twoThirds
                continue
            }
            guard let key = try? NoteKey(text: line) else { throw .neither }
            guard !keys.contains(where: { $0.name == key.name }) else {
                throw .repeatedKey(key.name)
            }
            guard key.algorithm == .cosignature else { continue }
            keys.append(key)
            guard keys.count <= ProofTrust.keysMax else { throw .tooManyKeys }
        }
        guard !keys.isEmpty else { throw .neither }
        self = .keys(keys, quorum: quorum)
    }
}
