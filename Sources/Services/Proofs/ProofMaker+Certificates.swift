import FoundationEssentials
import Identity
import LedgerCore
import LedgerRuntime
package import NodeSupport

extension NodeCertificates {
    /// Certificates for proofs. They use a host name under `.invalid` (RFC 2606), so they are not
    /// valid for connections.
    package static func forProofs(
        _ identity: NodeIdentity, clock: @escaping @Sendable () -> UInt64
    ) throws -> NodeCertificates {
        try identity.certificates(hosts: ["\(identity.node).invalid"], clock: clock)
    }
}

extension ProofMaker {
    /// Whether this node's certificates are made with the keys that the ledger names now.
    func isCertified() throws -> Bool {
        guard let node = try reader.state.node(identity.node),
            let member = try reader.state.member(identity.member)
        else { return false }
        let key = try SigningKey.p256(identity.keys.transport).publicKey()
        return try PublicKey(node.description_p.transportKey) == key
            && [UInt8](member.description_p.authority) == identity.authority
    }

    /// Certificates from this member's authority for a transaction's signers: this node, if it
    /// submitted the transaction, and this member's people. It cannot certify anybody else.
    func certificates(of found: LedgerReader.Found) throws -> [WireProvenCertificate] {
        var proven = [WireProvenCertificate]()
        if found.submission.node == identity.node {
            var certificate = WireProvenCertificate()
            certificate.node = identity.node.bytes.field
            certificate.certificate = nodeCertificates.current.certificate.field
            proven.append(certificate)
        }
        let authority = try CertificateAuthority(
            certificate: try MemberCertificate(der: identity.authority),
            key: identity.keys.authority)
        // Certificate times have whole seconds.
        let moment = Date(timeIntervalSince1970: Double(found.header.timeMs / 1_000))
        var seen = Set<Digest>()
        for id in found.transaction.stamps.map(\.key) where seen.insert(id).inserted {
            guard let (key, _) = try reader.state.key(id),
                let person = try reader.state.keyState(id).flatMap({ Identifier($0.person) }),
                try reader.state.person(person)?.member == identity.member.bytes.field,
                let certified = try authority.certify(key, of: person, at: moment)
            else { continue }
            var certificate = WireProvenCertificate()
            certificate.key = id.bytes.field
            certificate.certificate = certified.der.field
            proven.append(certificate)
        }
        return proven
    }
}
