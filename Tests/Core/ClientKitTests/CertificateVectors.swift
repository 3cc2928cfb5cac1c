import ClientKit
import Crypto
import FoundationEssentials
import Identity
import LedgerCore
import SwiftProtobuf

/// What members' authorities say of nodes and people, beside a proof that holds without it.
enum CertificateVectors {
    static func all() throws -> [ProofVector] {
        var list = ProofVectorList()
        try nodes(&list)
        try people(&list)
        try nodeAsPerson(&list)
        return list.vectors
    }

    private static func nodes(_ list: inout ProofVectorList) throws {
        let ledger = try ProofLedger(memberCount: 2)
        try ledger.append(try ledger.entry())
        func add(
            _ name: String, _ reason: ProofRefusal.Reason?,
            _ certificates: [(Identifier, [UInt8])]
        ) throws {
            try list.add(name, reason, on: ledger) { proof in
                proof.certificates = certificates.map { node, der in
                    var proven = WireProvenCertificate()
                    proven.node = node.bytes.field
                    proven.certificate = der.field
                    return proven
                }
            }
        }
        let home = ledger.home
        let other = ledger.members[1]
        let good = try home.certificate()
        let authority = home.authority?.certificate.der ?? []
        try add("certificate-of-the-node", nil, [(home.node, good)])
        try add(
            "certificates-of-both-nodes", nil,
            [(other.node, try other.certificate()), (home.node, good)])
        for (name, certificates) in [
            ("certificate-of-another-node", [(other.node, good)]),
            ("certificate-of-an-unknown-node", [(Fresh.identifier(), good)]),
            ("certificate-twice", [(home.node, good), (home.node, good)]),
            (
                "certificate-over-another-key",
                [
                    (home.node, try home.certificate(P256.Signing.PrivateKey().publicKey))
                ]
            ),
            (
                "certificate-by-another-authority",
                [
                    (home.node, try foreign(other, over: home.transportKey.publicKey))
                ]
            ),
            (
                "certificate-by-an-authority-of-the-same-name",
                [
                    (
                        home.node,
                        try foreign(ProofLedger.Member(), over: home.transportKey.publicKey)
                    )
                ]
            ),
            ("certificate-cut", [(home.node, Array(good.dropLast()))]),
            ("certificate-with-a-byte-more", [(home.node, good + [0])]),
            ("certificate-altered", [(home.node, altered(good))]),
            ("certificate-empty", [(home.node, [])]),
            ("certificate-of-the-authority", [(home.node, authority)]),
        ] { try add(name, .certificateInvalid, certificates) }
    }

    /// A record that two members' people stamped, one of them with an Ed25519 key.
    private static func people(_ list: inout ProofVectorList) throws {
        let ledger = try ProofLedger(memberCount: 2)
        let home = ledger.home
        let other = ledger.members[1]
        let key = SigningKey.ed25519(.init())
        try ledger.append(
            try ledger.people(.addKey(person: home.person, key: try key.publicKey())))
        try ledger.append(
            try ledger.entry(
                key: key,
                stamps: { stamps, id in
                    stamps.append(
                        try EStamp(intent: id, purpose: .approve, signingWith: other.personKey))
                }))
        let sealedMs = ledger.blocks[ledger.blocks.count - 1].header.timeMs
        let moment = Date(timeIntervalSince1970: Double(sealedMs / 1_000))
        func said(
            by member: ProofLedger.Member, of person: Identifier? = nil,
            over key: SigningKey? = nil, at seconds: Double = 0
        ) throws -> [UInt8] {
            let certificate = try member.authority?.certify(
                try (key ?? member.personKey).publicKey(), of: person ?? member.person,
                at: moment.addingTimeInterval(seconds))
            return certificate?.der ?? []
        }
        func add(
            _ name: String, _ reason: ProofRefusal.Reason?,
            _ certificates: [(SigningKey, [UInt8])],
            _ alter: (inout WireProvenCertificate) -> Void = { _ in }
        ) throws {
            try list.add(name, reason, on: ledger) { proof in
                proof.certificates = try certificates.map { key, der in
                    var proven = WireProvenCertificate()
                    proven.key = try key.publicKey().id.bytes.field
                    proven.certificate = der.field
                    alter(&proven)
                    return proven
                }
            }
        }
        let own = (key, try said(by: home, over: key))
        let approver = (other.personKey, try said(by: other))
        try add("certificates-of-all-who-stamped", nil, [own, approver])
        try add(
            "certificate-that-ends-with-the-block", nil,
            [(key, try said(by: home, over: key, at: -60))])
        try add("certificate-of-a-person-twice", .certificateInvalid, [own, own])
        try add("certificate-of-person-and-node", .certificateInvalid, [own]) {
            $0.node = home.node.bytes.field
        }
        try add("certificate-of-nobody", .certificateInvalid, [own]) { $0.key = Data() }
        let refused: [(String, SigningKey, [UInt8])] = [
            (
                "person-certified-by-another-authority", key,
                try said(by: other, of: home.person, over: key)
            ),
            (
                "person-certified-in-another-name", key,
                try said(by: home, of: other.person, over: key)
            ),
            ("person-certified-over-another-key", key, try said(by: home)),
            ("person-certified-too-late", key, try said(by: home, over: key, at: 1)),
            ("person-certified-too-early", key, try said(by: home, over: key, at: -61)),
            ("person-who-did-not-stamp", home.personKey, try said(by: home)),
            ("person-certified-for-connections", other.personKey, try connecting(other)),
        ]
        for (name, key, certificate) in refused {
            try add(name, .certificateInvalid, [(key, certificate)])
        }
    }

    /// A node stamped on an author's behalf: its key is no person's.
    private static func nodeAsPerson(_ list: inout ProofVectorList) throws {
        let ledger = try ProofLedger(memberCount: 1)
        let home = ledger.home
        try ledger.append(try ledger.entry(key: home.nodeKey, purpose: .onBehalf))
        let moment = Date(timeIntervalSince1970: Double(ledger.blocks[1].header.timeMs / 1_000))
        let key = try home.nodeKey.publicKey()
        let certificate = try home.authority?.certify(key, of: home.person, at: moment)
        try list.add("node-certified-as-a-person", .certificateInvalid, on: ledger) { proof in
            proof.certificates = [WireProvenCertificate()]
            proof.certificates[0].key = key.id.bytes.field
            proof.certificates[0].certificate = (certificate?.der ?? []).field
        }
    }

    /// A node's certificate in the name of the member's administrator and over their key.
    private static func connecting(_ member: ProofLedger.Member) throws -> [UInt8] {
        guard case .p256(let key) = member.personKey, let authority = member.authority else {
            return []
        }
        return try authority.issue(
            publicKey: key.publicKey, node: member.person, hostNames: [try HostName("n.invalid")],
            now: Date(timeIntervalSince1970: Double(ProofLedger.startMs / 1_000))
        ).der
    }

    /// Another member's authority speaks of this key.
    private static func foreign(
        _ member: ProofLedger.Member, over key: P256.Signing.PublicKey
    ) throws -> [UInt8] { try member.certificate(key) }

    private static func altered(_ der: [UInt8]) -> [UInt8] {
        var result = der
        result[der.count / 3] ^= 1
        return result
    }
}
