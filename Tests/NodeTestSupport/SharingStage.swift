import AccessAudit
import AccessPolicy
import ClientKit
import Contracts
import FHIR
import FHIRSearch
import FeatureKit
import Foundation
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
import Proofs
import RecordStore
import Sharing
import Synchronization
import struct LedgerCore.Digest

/// A member that shares records, or has them: its node, and a person who acts for it.
struct SharingParty: Sendable {
    let node: CairnNode
    let caller: Caller
    let wallet: Wallet

    init(_ node: CairnNode, _ caller: Caller) throws {
        self.node = node
        self.caller = caller
        wallet = try WalletFile.read(node.configuration.directory.administratorWallet)
            .unlock(passphrase: nil)
    }

    var records: Records { node.records }
    /// Records as this member's staff see them.
    var reader: RecordReader {
        get throws {
            try node.access.reader(
                AccessRequest(caller, purpose: .treat, workstation: "test"), node.access.trail(),
                records)
        }
    }
    var member: Identifier { node.identity.member }

    /// Creates a resource; gives its record.
    func create(_ type: String, _ more: String = "") async throws -> Identifier {
        let body = Array(#"{"resourceType":"\#(type)"\#(more)}"#.utf8)
        let made = try await records.create(
            type: type, body: body, WriteRequest(caller: caller, reader: nil))
        return try required(made.row).record
    }

    /// Creates or changes a resource under an id of its own.
    @discardableResult
    func put(_ type: String, _ id: String, _ more: String = "") async throws -> Identifier {
        let body = Array(#"{"resourceType":"\#(type)","id":"\#(id)"\#(more)}"#.utf8)
        let made = try await records.update(
            type: type, id: id, body: body, WriteRequest(caller: caller, reader: nil))
        return try required(made.row).record
    }

    /// - Parameter reader: what the node knows of who hands it in, as behind the API.
    func stamp(
        _ contract: String, _ command: [UInt8], version: UInt32 = 1, reader: RecordReader? = nil,
        nowMs now: UInt64 = TestNode.clock()
    ) async throws -> Digest {
        var random = SystemRandomNumberGenerator()
        let intent = Intent(
            network: node.identity.genesis.digest, channel: CairnNode.channel,
            author: wallet.person, notBeforeMs: now - 30_000, notAfterMs: now + 120_000,
            nonce: Identifier(using: &random), contract: contract,
            contractVersion: version, command: command
        ).bytes
        let id = Intent.id(of: intent)
        let stamp = try EStamp(
            intent: id, purpose: .author, signingWith: wallet.defaultKey.signingKey)
        let item = SubmittedItem(
            intentBytes: intent, stamps: [stamp], contents: [], idempotencyKey: nil)
        let outcome = try await node.submit([item], caller: caller, reader: reader)[0].get()
        guard outcome.receipt.refused == nil else {
            throw Refused(reason: outcome.receipt.refused ?? "")
        }
        return id
    }

    struct Refused: Error { let reason: String }

    /// Lets every clinician read every chart. The administrator is the privacy officer for that
    /// alone.
    func openAllCharts(nowMs: UInt64 = TestNode.clock()) async throws {
        let role = Role.privacyOfficer.rawValue
        var policy = try records.state.accessPolicy(of: member)
        policy.needsRelationship = false
        for (contract, command) in [
            ("people", PeopleCommand.grantRole(person: wallet.person, role: role).bytes),
            ("basis", ConsentContractCommand.policy(policy).bytes),
            ("people", PeopleCommand.revokeRole(person: wallet.person, role: role).bytes),
        ] {
            _ = try await stamp(contract, command, nowMs: nowMs)
        }
    }

    /// The member as a new registration clerk writes for it, so that its administrator does not
    /// treat the patients who are registered.
    func clerk() async throws -> SharingParty {
        var random = SystemRandomNumberGenerator()
        let person = Identifier(using: &random)
        let enrolment = PeopleCommand.enrol(
            person: person, member: member, keys: [], roles: [Role.registrationClerk.rawValue])
        _ = try await stamp("people", enrolment.bytes)
        return try SharingParty(
            node,
            Caller(
                person: person, member: member, roles: [.registrationClerk], tier: .bearer,
                key: nil,
                evidence: .zero))
    }

    /// Shares a patient's records, or some of them.
    func share(
        _ subject: String, _ records: [String] = [], with other: Identifier, untilMs: UInt64 = 0
    ) async throws -> Digest {
        try await stamp("sharing", try prepare(subject, records, with: other, untilMs: untilMs))
    }

    /// What is stamped to do so.
    func prepare(
        _ subject: String, _ records: [String] = [], with other: Identifier, untilMs: UInt64 = 0,
        for requester: Identifier? = nil
    ) throws -> [UInt8] {
        // As a clinician who ticks the whole preview.
        let patient = try self.records.row(named: subject, type: "Patient")
        let ticked = try SharePreview(of: patient, reader).records.map(\.row.locator)
        let prepared = try node.sharing.sender.prepare(
            subject: subject, records: records, for: requester, including: Set(ticked))
        var command = WireSharingCommand()
        command.share.grantee = other.bytes.field
        command.share.handles = prepared.handles.map { $0.bytes.field }
        command.share.operations = ["read"]
        command.share.purpose = "treat"
        command.share.untilMs = untilMs
        command.share.terms = prepared.terms.bytes.field
        return Wire.encode(command)
    }

    func end(_ share: Digest) async throws {
        _ = try await stamp("sharing", SharingContractCommand.end(share, reason: "withdrawn").bytes)
    }

    /// The resource as it is served; `nil` where there is none to read.
    func served(_ type: String, _ id: String) async throws -> String? {
        do {
            let stored = try await reader.read(type: type, id: id)
            return String(decoding: try stored.served(), as: UTF8.self)
        } catch let error as NodeError where [.notFound, .gone].contains(error.code) {
            return nil
        }
    }

    func count(_ type: String, _ query: String = "") async throws -> Int {
        try await reader.search(
            try SearchQuery(type: type, parameters: QueryString.pairs(query))
        ).versions.count
    }

    /// Waits until something can be read.
    func wait(for type: String, _ record: Identifier) async throws -> String {
        let end = ContinuousClock.now + .seconds(20)
        while ContinuousClock.now < end {
            do {
                if let served = try await served(type, "\(record)") { return served }
            } catch let error as NodeError where error.code == .unavailable {
                // The copy came before the first word of the majority.
            }
            try await Task.sleep(for: .milliseconds(5))
        }
        throw TwoNodes.Late(what: "\(type)/\(record); \(node.sharing.problem ?? "no problem")")
    }
}

extension DataDirectory {
    /// Most tests name their findings in plain words, which a share would keep back. Notes and
    /// files still are. ScreeningTests has the default.
    func declareTermsOrdinary() throws {
        guard !FileSystem.exists(sensitivityFile) else { return }
        try FileSystem.makeDirectory(path, mode: 0o700)
        try FileSystem.write(Array("ordinary word *\n".utf8), to: sensitivityFile, mode: 0o600)
    }
}

extension TwoNodes {
    /// Both members, once the second node is connected and knows its own people.
    func parties() async throws -> (first: SharingParty, second: SharingParty) {
        try await connect()
        try await agree()
        return (
            try SharingParty(first.node, first.caller),
            try SharingParty(node, second.withLock { $0.caller })
        )
    }

    /// Stops both and checks their data.
    func stopAndVerify() async throws -> [String] {
        try await stop()
        var findings: [String] = []
        for path in ["/first", "/second"] {
            let report = try await DataVerifier(DataDirectory(folder.path + path)).run()
            findings += report.findings.map { "\(path): \($0)" }
        }
        return findings
    }
}

extension SharingParty {
    /// Erases one record, as a privacy officer, and waits until it is gone.
    func erase(_ record: Identifier) async throws {
        let officer = PeopleCommand.grantRole(
            person: wallet.person, role: Role.privacyOfficer.rawValue)
        _ = try await stamp("people", officer.bytes)
        let act = ErasureContractCommand.request(
            records: [record], ground: "unlawful", reason: "checked")
        let id = try await stamp("erasure", act.bytes)
        let state = node.engine.state
        try await TwoNodes.eventually("it is erased") {
            try state.erasure(id)?.standing == .done
        }
    }

    /// What another member's node asks for under a share, from the beginning, and who that is.
    func question(
        _ share: Digest, by grantee: SharingParty
    ) throws -> (progress: WireShareProgressList, peer: PeerDirectory.Node) {
        var progress = WireShareProgressList()
        progress.shares = [WireShareProgress()]
        progress.shares[0].share = share.bytes.field
        progress.ledgerHeight = node.engine.head.tip.height
        let asking = grantee.node.identity.node
        return (progress, try required(try node.peers.nodes().first { $0.id == asking }))
    }
}
