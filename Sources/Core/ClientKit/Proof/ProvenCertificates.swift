import Crypto
import FoundationEssentials
import Identity
import LedgerCore

import struct LedgerCore.Digest

/// Verifies the X.509 certificates that members' CAs issued for the keys in a proof.
enum ProvenCertificates {
    /// Most certificates in a proof: one per signer, and one for the submitting node.
    static let countMax = WireLimit.stampsPerTransaction + 1

    /// Throws unless each certificate was issued by a member's CA, either for a node's transport
    /// key, or for a signer's key and valid at the block's time.
    ///
    /// - Parameter report: supplies the signers.
    static func check(
        _ proof: WireProof, _ replay: MembershipReplay, report: inout ProofReport
    ) throws(ProofRefusal) {
        guard !proof.certificates.isEmpty else {
            if proof.version > 1 { report.add("certificates", "none in the proof") }
            return
        }
        guard proof.certificates.count <= countMax else {
            throw ProofRefusal(.certificateInvalid, "there are too many certificates")
        }
        var seen = Set<[UInt8]>()
        for proven in proof.certificates {
            guard proven.node.isEmpty != proven.key.isEmpty,
                seen.insert([UInt8](proven.node + proven.key)).inserted
            else {
                throw ProofRefusal(
                    .certificateInvalid, "a certificate is duplicated or has no single subject")
            }
            let (whose, member) =
                try proven.key.isEmpty
                ? node(proven, replay) : person(proven, replay, report)
            report.add("certificate", "\(whose), issued by the authority of member \(member)")
        }
    }

    /// A node certificate's validity dates are not checked: proofs are verified years later, and
    /// the ledger establishes the time.
    private static func node(
        _ proven: WireProvenCertificate, _ replay: MembershipReplay
    ) throws(ProofRefusal) -> (String, Identifier) {
        guard let id = Identifier(proven.node), let node = replay.node(id),
            let member = Identifier(node.member), let issuer = replay.member(member)
        else {
            throw ProofRefusal(
                .certificateInvalid, "a certificate is for a node that is not on the ledger")
        }
        guard let certificate = try? MemberCertificate(der: [UInt8](proven.certificate)),
            let key = certificate.publicKey.map({ [UInt8]($0.compressedRepresentation) }),
            node.transportKey.scheme == .p256, [UInt8](node.transportKey.bytes) == key,
            let authority = try? MemberCertificate(der: [UInt8](issuer.authority)),
            certificate.isIssued(by: authority)
        else {
            throw ProofRefusal(
                .certificateInvalid,
                "the certificate of node \(id) was not issued by its member for its key")
        }
        return ("node \(id)", member)
    }

    private static func person(
        _ proven: WireProvenCertificate, _ replay: MembershipReplay, _ report: ProofReport
    ) throws(ProofRefusal) -> (String, Identifier) {
        guard let id = Digest(proven.key), let key = replay.key(id),
            let holder = report.signers.first(where: { $0.holder.key == "\(id)" })?.holder,
            let person = Identifier(hex: holder.person),
            let member = Identifier(hex: holder.member), let issuer = replay.member(member)
        else {
            throw ProofRefusal(
                .certificateInvalid, "a certificate is not for the key of a person who signed")
        }
        // X.509 times have whole seconds.
        let moment = Date(timeIntervalSince1970: Double(report.timeMs / 1_000))
        guard let certificate = try? MemberCertificate(der: [UInt8](proven.certificate)),
            let authority = try? MemberCertificate(der: [UInt8](issuer.authority)),
            certificate.certifies(key, of: person, at: moment, by: authority)
        else {
            throw ProofRefusal(
                .certificateInvalid,
                "the certificate of person \(person) was not issued by their member for their key")
        }
        return ("person \(person)", member)
    }
}
