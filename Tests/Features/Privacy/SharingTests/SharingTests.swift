import CLIKit
import ClientKit
import Contracts
import Crypto
import Erasure
import FeatureKit
import Foundation
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
@testable import NodeTestSupport
import RecordStore
import Releases
import Sharing
import Testing
import Vault
@testable import VaultSharing
import struct LedgerCore.Digest

/// Records of one member, read at another.
@Suite("Sharing", .features, .timeLimit(.minutes(5)))
struct SharingTests {
    static let name = #","name":[{"family":"Quetzal"}]"#

    static func about(_ patient: String) -> String {
        #","status":"final","code":{"text":"x"},"subject":{"reference":"Patient/\#(patient)"}"#
    }

    /// By whichever node reaches the other: the first one here cannot.
    @Test func aPatientsRecordsAreReadAtTheOtherMemberAndNothingElse() async throws {
        let nodes = try await TwoNodes()
        let (hospital, clinic) = try await nodes.parties()
        for (number, pair) in [(hospital, clinic), (clinic, hospital)].enumerated() {
            let (sender, reader) = pair
            // An id of its own that means somebody else at the other member.
            let id = "4\(number)"
            let name = "Quetzal\(number)"
            let patient = try await sender.put("Patient", id, #","name":[{"family":"\#(name)"}]"#)
            try await reader.put("Patient", id, #","name":[{"family":"Other"}]"#)
            let other = try await sender.create("Patient")
            let finding = try await sender.create("Observation", Self.about(id))
            let elsewhere = try await sender.create("Observation", Self.about("gone"))
            _ = try await sender.share(id, with: reader.member)

            let served = try await reader.wait(for: "Observation", finding)
            #expect(served.contains("Patient/\(patient)") && !served.contains("Patient/\(id)\""))
            #expect(served.contains("urn:cairn:member:\(sender.member)"))
            let holders = try await sender.node.holders(ofPatient: id)
            #expect(holders.map(\.has) == ["copies"] && holders.first?.member == reader.member)
            #expect(try await sender.node.holders(ofPatient: "\(other)").isEmpty)
            #expect(try await reader.served("Patient", "\(patient)")?.contains(name) == true)
            #expect(try await reader.count("Patient", "name=\(name)") == 1)
            #expect(try await reader.count("Observation", "patient=\(patient)") == 1)
            #expect(try await reader.count("Observation", "patient=\(id)") == 0)
            for (type, record) in [("Patient", other), ("Observation", elsewhere)] {
                #expect(try await reader.served(type, "\(record)") == nil)
            }

            // What comes later comes, too; what is deleted there is deleted here.
            let later = try await sender.create("Observation", Self.about(id))
            _ = try await reader.wait(for: "Observation", later)
            _ = try await sender.records.delete(
                type: "Observation", id: "\(later)",
                WriteRequest(caller: sender.caller, reader: nil))
            try await TwoNodes.eventually("the deletion arrives") {
                try reader.records.ledgerHistory(of: later).count == 2
            }
            #expect(try await reader.served("Observation", "\(later)") == nil)
        }
        #expect(try await nodes.stopAndVerify() == [])
    }

    /// However many batches come, the key is sealed to a node once, and as both nodes take it.
    @Test(arguments: [false, true]) func aKeyIsSealedOnceForEachNode(byX25519: Bool) async throws {
        let nodes = try await TwoNodes(byX25519: byX25519)
        let (hospital, clinic) = try await nodes.parties()
        let patient = try await hospital.create("Patient", Self.name)
        let share = try await hospital.share("\(patient)", with: clinic.member)
        _ = try await clinic.wait(for: "Patient", patient)
        // Nothing on the ledger tells that two shares are of one patient.
        let others = try hospital.node.sharing.sender.prepare(subject: "\(patient)", records: [])
        let shown = try #require(try hospital.node.engine.state.share(share)).handles
        #expect(!shown.contains { Identifier($0).map(others.handles.contains) ?? true })
        let grantee = clinic.node.identity
        let peer = try #require(
            try hospital.node.peers.nodes().first { $0.id == grantee.node })
        var progress = WireShareProgressList()
        progress.shares = [WireShareProgress()]
        progress.shares[0].share = share.bytes.field
        if byX25519 {
            progress.sealingKey = try NodeKeys.x25519(of: grantee.keys.sealing).publicKey
                .rawRepresentation
        }
        func batch() async throws -> WireShareBatch {
            progress.ledgerHeight = hospital.node.engine.head.tip.height
            let bytes = try await hospital.node.share(Wire.encode(progress), with: peer)
            return try Wire.decode(
                WireShareBatch.self, from: bytes, what: "batch",
                limitBytes: SharingTransport.messageBytesMax)
        }
        let first = try await batch()
        let finding = try await hospital.create("Observation", Self.about("\(patient)"))
        let second = try await batch()
        #expect(first.versions.count == 1 && second.versions.count == 2)
        // Sealing again would give other bytes.
        #expect(first.keyring == second.keyring)
        let keyring = try Wire.decode(
            WireSealedKeyring.self, from: [UInt8](first.keyring.keyring), what: "keyring",
            limitBytes: WireSignedKeyring.bytesMax)
        #expect(keyring.suite == (byX25519 ? .x25519 : .xWing))
        _ = try await clinic.wait(for: "Observation", finding)
        #expect(try await nodes.stopAndVerify() == [])
    }

    /// What another member said is read again at each start.
    @Test func noPartnerKeepsANodeFromStarting() async throws {
        let nodes = try await TwoNodes()
        let (hospital, clinic) = try await nodes.parties()
        let patient = try await hospital.create("Patient")
        let share = try await hospital.share("\(patient)", with: clinic.member)
        _ = try await clinic.wait(for: "Patient", patient)

        // By the terms of a file that somebody asked the clinic for.
        var duty = WireBasisCommand()
        duty.open.kind = "duty"
        duty.open.capacity = "officer"
        duty.open.statute = "inquiry-7"
        duty.open.grantee = clinic.member.bytes.field
        duty.open.handles = [patient.bytes.field]
        duty.open.terms = try clinic.node.access.releases.prepare(
            "Patient/x", card: SealingCard(clinic.wallet).bytes, by: clinic.wallet.person
        ).bytes.field
        let officer = try await Speaking(.privacyOfficer, at: hospital)
        try await officer.stamp("basis", Wire.encode(duty))
        try await nodes.agree()

        // A place that is none, and longer than what is read.
        let members = [hospital.member, clinic.member]
        let peers = try members.map { member in
            try #require(try hospital.node.peers.nodes().first { $0.member == member })
        }
        var progress = WireShareProgressList()
        progress.shares = [WireShareProgress()]
        progress.shares[0].share = share.bytes.field
        progress.ledgerHeight = hospital.node.engine.head.tip.height
        let answer = try await hospital.node.share(Wire.encode(progress), with: peers[1])
        var batch = try Wire.decode(
            WireShareBatch.self, from: answer, what: "batch",
            limitBytes: SharingTransport.messageBytesMax)
        batch.locator = Data(count: 2 << 20)
        _ = try? await clinic.node.takeShared(Wire.encode(batch), from: peers[0])

        try await nodes.stopSecond()
        try await nodes.startSecond()
        #expect(try await nodes.stopAndVerify() == [])
    }

    @Test func copiesAreReadOnlyAndNotTreatedAsLocalRecords() async throws {
        let nodes = try await TwoNodes(sharing: .relationship)
        let (hospital, clinic) = try await nodes.parties()
        let patient = try await hospital.create("Patient", Self.name)
        _ = try await hospital.share("\(patient)", with: clinic.member)
        _ = try await clinic.wait(for: "Patient", patient)
        let request = WriteRequest(caller: clinic.caller, reader: nil)
        let body = Array(#"{"resourceType":"Patient","id":"\#(patient)"}"#.utf8)
        let changed = await #expect(throws: NodeError.self) {
            try await clinic.records.update(
                type: "Patient", id: "\(patient)", body: body, request)
        }
        #expect(changed?.code == .forbidden)
        let deleted = await #expect(throws: NodeError.self) {
            try await clinic.records.delete(type: "Patient", id: "\(patient)", request)
        }
        #expect(deleted?.code == .forbidden)
        // A patient of one's own is registered though the copy has the name.
        let own = try await clinic.records.create(
            type: "Patient", body: Array(#"{"resourceType":"Patient"\#(Self.name)}"#.utf8),
            ifNoneExist: "name=quetzal", request)
        #expect(own.effect == .created)
        // Nobody passes on what is not theirs.
        #expect(throws: NodeError.self) {
            try clinic.node.sharing.sender.prepare(subject: "\(patient)", records: [])
        }
        // In this network whoever treats her there reads more than who she is.
        let finding = try await hospital.create("Observation", Self.about("\(patient)"))
        try await TwoNodes.eventually("a copy is there") {
            try !clinic.records.ledgerHistory(of: finding).isEmpty
        }
        #expect(try await clinic.served("Observation", "\(finding)") == nil)
        _ = try await clinic.create(
            "Encounter",
            #","status":"in-progress","class":{"code":"EMER"},"#
                + #""subject":{"reference":"Patient/\#(patient)"}"#)
        _ = try await clinic.wait(for: "Observation", finding)
        #expect(try await nodes.stopAndVerify() == [])
    }

    /// Some records go with the files that they name, and outlast the custodian's node and an
    /// index that is lost.
    @Test func aNarrowerShareBringsFilesAndStaysReadable() async throws {
        let nodes = try await TwoNodes()
        let (hospital, clinic) = try await nodes.parties()
        let patient = try await hospital.put("Patient", "7")
        var files: [(id: Identifier, content: [UInt8])] = []
        // The second spans packs.
        for size in [1_000, 9 << 20] {
            let content = [UInt8](repeating: UInt8(truncatingIfNeeded: size >> 3), count: size)
            let upload = try FileUpload(
                hospital.records, mediaType: "text/plain",
                WriteRequest(caller: hospital.caller, reader: nil))
            try await upload.append(content)
            files.append((try #require(try await upload.finish().row).record, content))
        }
        let contents = files.map {
            #"{"attachment":{"url":"Binary/\#($0.id)"}}"#
        }.joined(separator: ",")
        let document = try await hospital.create(
            "DocumentReference",
            #","status":"current","subject":{"reference":"Patient/7"},"content":[\#(contents)]"#)
        let withheld = try await hospital.create("Observation", Self.about("7"))
        _ = try await hospital.share(
            "7", ["DocumentReference/\(document)"], with: clinic.member)
        _ = try await clinic.wait(for: "DocumentReference", document)
        for file in files {
            try await TwoNodes.eventually("file \(file.id) arrives") {
                try !clinic.records.ledgerHistory(of: file.id).isEmpty
            }
        }
        try await nodes.stopSecond()
        nodes.link.isUp = false
        let index = nodes.directory.index
        for name in try FileManager.default.contentsOfDirectory(atPath: index)
        where name.hasPrefix("index.sqlite") {
            try FileManager.default.removeItem(atPath: "\(index)/\(name)")
        }
        try await nodes.startSecond()
        let again = try SharingParty(nodes.node, clinic.caller)
        #expect(try await again.served("DocumentReference", "\(document)") != nil)
        for (id, content) in files {
            let file = try await again.records.file(id: "\(id)")
            #expect(file.sizeBytes == content.count)
            var read: [UInt8] = []
            for try await piece in try again.records.stream(file, range: 0..<content.count) {
                read += piece
            }
            #expect(read == content)
        }
        #expect(try await again.served("Observation", "\(withheld)") == nil)
        #expect(try await again.served("Patient", "\(patient)") == nil)
        nodes.link.isUp = true
        #expect(try await nodes.stopAndVerify() == [])
    }

    /// A letter that named the wrong scan is put right.
    @Test func copiedFileIsHiddenOnceNoSharedRecordReferencesIt() async throws {
        let nodes = try await TwoNodes()
        let (hospital, clinic) = try await nodes.parties()
        let patient = try await hospital.create("Patient")
        // A share that names it carries its later versions.
        try await hospital.put(
            "DocumentReference", "letter",
            #","status":"current","subject":{"reference":"Patient/\#(patient)"},"#
                + #""content":[{"attachment":{"title":"Letter"}}]"#)
        _ = try await hospital.share(
            "\(patient)", ["DocumentReference/letter"], with: clinic.member)
        try await clinic.openAllCharts()
        let nurse = Viewer(clinic.node, [.nurse])
        var files: [Identifier] = []
        for _ in 0..<2 {
            let upload = try FileUpload(
                hospital.records, mediaType: "text/plain",
                WriteRequest(caller: hospital.caller, reader: nil))
            try await upload.append([1, 2, 3])
            let file = try #require(try await upload.finish().row).record
            try await hospital.put(
                "DocumentReference", "letter",
                #","status":"current","subject":{"reference":"Patient/\#(patient)"},"#
                    + #""content":[{"attachment":{"url":"Binary/\#(file)"}}]"#)
            try await TwoNodes.eventually("the file arrives") {
                try !clinic.records.ledgerHistory(of: file).isEmpty
            }
            #expect(try await nurse.refusal("Binary/\(file)") == nil)
            files.append(file)
        }
        #expect(try await nurse.refusal("Binary/\(files[0])")?.code == .notFound)
        #expect(try await nodes.stopAndVerify() == [])
    }

    /// An erasure does not wait for who has left, and a snapshot holds.
    func goesOn(_ hospital: SharingParty, besides patient: String) async throws {
        var grant = WirePeopleCommand()
        grant.grantRole.person = hospital.wallet.person.bytes.field
        grant.grantRole.role = Role.privacyOfficer.rawValue
        _ = try await hospital.stamp("people", Wire.encode(grant))
        let finding = try await hospital.create("Observation", Self.about(patient))
        let act = ErasureContractCommand.request(
            records: [finding], ground: "unlawful", reason: nil)
        let id = try await hospital.stamp("erasure", act.bytes)
        let decision = ErasureContractCommand.decide(id, approved: true, reason: "checked")
        _ = try await hospital.stamp("erasure", decision.bytes)
        let trust = ProofTrust.genesis(hospital.node.identity.genesis.bytes)
        let certificate = try await hospital.node.certificates.certificate(id)
        let proven = try await ErasureVerifier(trust: trust, contracts: Installation.contracts)
            .verify(certificate)
        #expect(proven.holders.map(\.member) == [hospital.member])
        let snapshot = try await SnapshotStage.export(hospital.node)
        _ = try SnapshotVerifier(trust: trust, contracts: Installation.contracts).verify(
            read: SnapshotParts.reader(snapshot))
    }

    /// An erasure reaches the copies, and its certificate has both members' receipts.
    @Test func anErasedRecordIsGoneAtBothMembers() async throws {
        let nodes = try await TwoNodes()
        let (hospital, clinic) = try await nodes.parties()
        var grant = WirePeopleCommand()
        grant.grantRole.person = hospital.wallet.person.bytes.field
        grant.grantRole.role = Role.privacyOfficer.rawValue
        _ = try await hospital.stamp("people", Wire.encode(grant))
        let patient = try await hospital.create("Patient", Self.name)
        let finding = try await hospital.create("Observation", Self.about("\(patient)"))
        _ = try await hospital.share("\(patient)", with: clinic.member)
        _ = try await clinic.wait(for: "Observation", finding)
        // Asking alone destroys nothing anywhere.
        let act = ErasureContractCommand.request(
            records: [finding], ground: "unlawful", reason: nil)
        let id = try await hospital.stamp("erasure", act.bytes)
        let height = hospital.node.engine.head.tip.height
        try await TwoNodes.eventually("the clinic has seen it") {
            clinic.node.eraser.isDone(through: height)
        }
        #expect(try await clinic.served("Observation", "\(finding)") != nil)
        let decision = ErasureContractCommand.decide(id, approved: true, reason: "checked")
        _ = try await hospital.stamp("erasure", decision.bytes)
        let certificate = try await hospital.node.certificates.certificate(id)
        let proven = try await ErasureVerifier(
            trust: .genesis(hospital.node.identity.genesis.bytes), contracts: Installation.contracts
        ).verify(certificate)
        #expect(
            proven.holders.map(\.member) == [hospital.member, clinic.member].sorted())
        #expect(proven.holders.allSatisfy { $0.receipt.versions.count == 1 })
        for party in [hospital, clinic] {
            #expect(try await party.served("Observation", "\(finding)") == nil)
            let nonce = try Identifier.zeroes
            let answer = try await party.node.certificates.answer(id, nonce: nonce)
            let holder = try #require(proven.holders.first { $0.member == party.member })
            try holder.check(answer, nonce: nonce)
        }
        #expect(try await clinic.served("Patient", "\(patient)") != nil)
        #expect(try await nodes.stopAndVerify() == [])
    }
}

extension Identifier {
    fileprivate static var zeroes: Identifier {
        get throws { try required(Identifier([UInt8](repeating: 0, count: Identifier.size))) }
    }
}
