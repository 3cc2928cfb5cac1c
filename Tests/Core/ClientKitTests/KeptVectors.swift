import ClientKit
import Foundation
import LedgerCore
import Testing

/// The files of Tests/Vectors/proofs: of every kind some vectors, for whoever writes a third
/// verifier. `verdicts.tsv` has a line for each: proof, trust, verdict; and where it was asked for,
/// since when a checkpoint is young enough (0: at no time), a checkpoint that was kept (-: none),
/// and keys of witnesses that must have cosigned.
enum KeptVectors {
    static let folder = SecondVerifier.testsFolder.appending(path: "Vectors/proofs")
    /// Files as earlier versions of the program wrote them. Nobody makes them anew: they must go on
    /// having their verdicts.
    static let formerFolder = SecondVerifier.testsFolder.appending(path: "Vectors/former-proofs")

    /// Whether the files are to be made anew: `CAIRN_WRITE_VECTORS=1`.
    static let areAskedFor = ProcessInfo.processInfo.environment["CAIRN_WRITE_VECTORS"] == "1"

    /// Every vector there is.
    static func all() throws -> [ProofVector] { try made.get() }

    /// Made once, since that takes several seconds.
    private static let made = Result {
        try ValidVectors.all() + TamperedVectors.all() + ForgedVectors.all()
            + ForgedMembership.all() + CheckpointVectors.all() + StateVectors.all()
            + VersionVectors.all() + HandOverVectors.all() + SchemeVectors.all()
            + CertificateVectors.all() + ProposalVectors.all() + WitnessVectors.all()
            + ShareVectors.all() + KeyVectors.all() + RecoveryVectors.all()
            + VouchingVectors.all() + StrikingVectors.all() + ConsensusVectors.all()
            + DeferralVectors.all() + ValidatorVectors.all()
    }

    /// The kept ones. Benchmarks read the first.
    static let names = list.split(whereSeparator: \.isWhitespace).map(String.init)

    private static let list = """
        valid valid-under-keys truncated byte-altered unknown-field brings-its-own-genesis
        another-block-0 size-with-a-zero rolled-back stale-paths forked-log size-altered
        inner-node-as-a-leaf payload-altered author-swapped attachment-altered leaf-twice
        enrolment-left-out seal-of-the-genesis another-write node-s-stamp-altered stamp-of-zero
        no-signature one-of-three-members line-twice algorithm-1 key-of-its-own content-altered
        last-leaf-there-is brings-its-own-keys founder-did-not-stamp signature-with-high-s
        key-of-another-scheme window-is-over refused-shown-as-accepted key-twice
        three-of-four-members one-signature-over-five-intents one-fresh-line-among-old-ones
        two-fresh-lines-of-three cosigned-in-the-far-future goes-on-from-7-kept-leaves
        rolled-back-behind-a-kept-checkpoint forked-since-a-kept-checkpoint way-left-out
        state-of-a-record none-existed-beside-another none-existed-in-an-empty-place
        record-that-is-the-newest state-of-a-block-before present-shown-as-absent
        other-entry-from-elsewhere inner-node-as-an-empty-place inner-node-as-an-entry
        state-under-an-older-root state-header-without-a-root state-older-than-asked-for
        versions-begun-before activation-nobody-voted version-unknown
        handed-over-to-two-members-and-back hand-over-redirected hand-over-forked
        hand-over-never-accepted handed-on-by-a-former-holder hop-left-out passkey-holds
        passkey-another-challenge passkey-another-origin passkey-another-relying-party
        passkey-user-not-verified passkey-registration passkey-glued passkey-with-high-s
        mldsa65-holds ed25519-with-high-s signed-by-a-stranger certificate-of-the-node
        certificate-by-another-authority certificates-of-all-who-stamped
        person-certified-in-another-name person-certified-too-late proposals-3 attribute-granted
        path-cut witnessed witnessed-by-one-of-two witnessed-before-the-time-asked-for
        own-log-under-the-genesis-alone own-log-under-members-keys own-log-without-the-witness
        own-log-with-the-witness-s-line-of-the-other share-in-force share-ended share-over
        no-such-share ended-share-shown-in-force share-in-force-shown-as-none
        key-recovered-by-a-proposal key-recovered-too-early moved-to-etcd founder-struck-on-etcd
        etcd-by-one-of-three two-thirds-met two-thirds-missed two-thirds-with-an-old-line
        two-thirds-asked-for founded-on-etcd exactly-two-thirds deferred deferred-and-released
        deferred-by-a-revoked-key deferred-into-the-future
        """

    /// What is trusted has the name of the first vector that rests on it, but for these.
    private static let trustNames = [
        "valid": "genesis.cairn", "valid-under-keys": "members.keys",
    ]

    /// Makes the files anew, with fresh keys.
    static func write() throws {
        let vectors = Dictionary(try all().map { ($0.name, $0) }, uniquingKeysWith: { $1 })
        let manager = FileManager.default
        for file in try manager.contentsOfDirectory(atPath: folder.path) {
            try manager.removeItem(at: folder.appending(path: file))
        }
        func write(_ bytes: [UInt8], _ name: String) throws {
            try Data(bytes).write(to: folder.appending(path: name))
        }
        var trusts: [[UInt8]: String] = [:]
        var lines = ""
        for name in names {
            let vector = try #require(vectors[name], "no vector \(name)")
            try write(vector.proof, "\(name).proof")
            if trusts[vector.trust] == nil {
                let isGenesis = (try? Genesis(bytes: vector.trust)) != nil
                let file = trustNames[name] ?? "\(name).\(isGenesis ? "cairn" : "keys")"
                try write(vector.trust, file)
                trusts[vector.trust] = file
            }
            var line = ["\(name).proof", trusts[vector.trust] ?? "", vector.verdict]
            line.append("\(vector.notBeforeMs ?? 0)")
            for (bytes, kind) in [(vector.known, "note"), (vector.witnesses, "witnesses")] {
                if let bytes { try write(bytes, "\(name).\(kind)") }
                line.append(bytes == nil ? "-" : "\(name).\(kind)")
            }
            // What was not asked for is left out at the end.
            while line.count > 3, ["-", "0"].contains(line[line.count - 1]) { line.removeLast() }
            lines += line.joined(separator: "\t") + "\n"
        }
        try write(Array(lines.utf8), "verdicts.tsv")
    }

    /// Reads the files of a folder.
    static func read(_ folder: URL) throws -> [ProofVector] {
        func bytes(_ name: String) throws -> [UInt8] {
            [UInt8](try Data(contentsOf: folder.appending(path: name)))
        }
        let list = String(decoding: try bytes("verdicts.tsv"), as: UTF8.self)
        return try list.split(separator: "\n").map { line in
            let parts = line.split(separator: "\t").map(String.init)
            try #require((3...6).contains(parts.count))
            let reason = ProofRefusal.Reason(rawValue: parts[2])
            try #require(reason != nil || parts[2] == "holds")
            let notBeforeMs: UInt64 = parts.count > 3 ? try #require(UInt64(parts[3])) : 0
            func asked(_ place: Int) throws -> [UInt8]? {
                parts.count > place && parts[place] != "-" ? try bytes(parts[place]) : nil
            }
            return ProofVector(
                name: parts[0], reason: reason, proof: try bytes(parts[0]),
                trust: try bytes(parts[1]),
                notBeforeMs: notBeforeMs, known: try asked(4), witnesses: try asked(5))
        }
    }
}
