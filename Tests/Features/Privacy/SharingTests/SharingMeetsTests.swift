@testable import AccessPolicy
@testable import Backup
import ClientKit
import Contracts
@testable import Erasure
import FHIR
@testable import FeatureKit
import FHIRSearch
import Foundation
import Identity
import LedgerCore
import LedgerRuntime
@testable import NodeSupport
@testable import NodeTestSupport
import Proofs
@testable import RecordStore
@testable import Sharing
import Testing
@testable import Vault
@testable import VaultSharing
import struct LedgerCore.Digest

/// Copies of others' records where they meet what else a node does: erasures, escrow, restores,
/// proofs, and partners that do not answer.
@Suite("Sharing beside the rest", .features, .timeLimit(.minutes(5)))
struct SharingMeetsTests {
    static func about(_ patient: Identifier) -> String {
        #","status":"final","code":{"text":"x"},"subject":{"reference":"Patient/\#(patient)"}"#
    }

    private static func document(_ patient: Identifier?, _ file: Identifier) -> String {
        let subject = patient.map { #","subject":{"reference":"Patient/\#($0)"}"# } ?? ""
        return
            #","status":"current"\#(subject),"content":[{"attachment":{"url":"Binary/\#(file)"}}]"#
    }

    /// A share that is over has its receipt once nothing opens the copies, wherever it lies: other
    /// members that keep the grantee's keys may have older ones.
    @Test func aPurgeWaitsForOlderKeysInEscrow() async throws {
        let nodes = try await TwoNodes()
        let (hospital, clinic) = try await nodes.parties()
        let patient = try await hospital.create("Patient")
        let share = try await hospital.share("\(patient)", with: clinic.member)
        _ = try await clinic.wait(for: "Patient", patient)
        let vault = clinic.node.vault
        let held = try vault.keystore.copies(of: share).map(\.locator)
        #expect(try vault.remains(of: held) == held)
        var escrow = WireEscrowState()
        escrow.deposit = patient.bytes.field
        escrow.threshold = 2
        escrow.leastThreshold = 2
        escrow.holders = ["a", "b", "c"].map {
            var holder = WireEscrowHolder()
            holder.url = $0
            holder.node = patient.bytes.field
            return holder
        }
        let files = EscrowFiles(clinic.node.configuration.directory)
        try files.keep(escrow)
        try await hospital.end(share)
        try await TwoNodes.eventually("the purge waits") {
            clinic.node.eraser.problem?.contains("older keys") == true
        }
        #expect(try clinic.node.engine.state.share(share)?.receipt.isEmpty == true)
        #expect(try vault.remains(of: held) == [])
        try files.end()
        try await TwoNodes.eventually("the purge is reported") {
            try clinic.node.engine.state.share(share)?.receipt.isEmpty == false
        }
        #expect(try await nodes.stopAndVerify() == [])
    }

    /// The keys may be newer than the data, as after a restore, or a crash: copies of which there
    /// is nothing but keys come again, and the node starts.
    @Test func copiesWithoutContentComeAgain() async throws {
        let nodes = try await TwoNodes()
        let (hospital, clinic) = try await nodes.parties()
        let patient = try await hospital.create("Patient")
        let finding = try await hospital.create("Observation", Self.about(patient))
        let share = try await hospital.share("\(patient)", with: clinic.member)
        _ = try await clinic.wait(for: "Observation", finding)
        let vault = clinic.node.vault
        let held = try vault.keystore.copies(of: share)
        for copy in held {
            for pack in try vault.catalogue.packs(holding: copy.locator) {
                try vault.catalogue.collect(pack)
            }
        }
        try await nodes.stopSecond()
        let report = try await DataVerifier(nodes.directory).run()
        #expect(report.isSound, "\(report.findings)")
        let index = nodes.directory.index
        for name in try FileManager.default.contentsOfDirectory(atPath: index)
        where name.hasPrefix("index.sqlite") {
            try FileManager.default.removeItem(atPath: "\(index)/\(name)")
        }
        try await nodes.startSecond()
        let again = try SharingParty(nodes.node, clinic.caller)
        _ = try await again.wait(for: "Observation", finding)
        _ = try await again.wait(for: "Patient", patient)
        let newer = try nodes.node.vault.keystore.copies(of: share).map(\.locator)
        #expect(newer.count == 2 && Set(newer).isDisjoint(with: held.map(\.locator)))
        try await nodes.stop()
    }

    /// A loss of power takes the newest of the index. What stands in blocks comes back out of them,
    /// and copies are looked for, also while their custodian is away.
    @Test func copiesThatTheIndexLostAreFoundAgain() async throws {
        let nodes = try await TwoNodes()
        let (hospital, clinic) = try await nodes.parties()
        let patient = try await hospital.create("Patient")
        _ = try await hospital.share("\(patient)", with: clinic.member)
        _ = try await clinic.wait(for: "Patient", patient)
        try await nodes.stopSecond()
        let index = nodes.directory.index
        let older = nodes.folder.path + "/older"
        try FileManager.default.copyItem(atPath: index, toPath: older)
        try await nodes.startSecond()
        let finding = try await hospital.create("Observation", Self.about(patient))
        _ = try await SharingParty(nodes.node, clinic.caller).wait(for: "Observation", finding)
        try await nodes.stopSecond()
        nodes.link.isUp = false
        try FileManager.default.removeItem(atPath: index)
        try FileManager.default.moveItem(atPath: older, toPath: index)
        try await nodes.startSecond()
        let again = try SharingParty(nodes.node, clinic.caller)
        #expect(try await again.served("Observation", "\(finding)") != nil)
        nodes.link.isUp = true
        #expect(try await nodes.stopAndVerify() == [])
    }

    /// Terms that the ledger references are kept.
    @Test func unsignedShareTermsExpireAfterADay() async throws {
        let nodes = try await TwoNodes()
        let (hospital, clinic) = try await nodes.parties()
        let patient = try await hospital.create("Patient")
        let share = try await hospital.share("\(patient)", with: clinic.member)
        _ = try await clinic.wait(for: "Patient", patient)
        _ = try hospital.prepare("\(patient)", with: clinic.member)
        let keystore = hospital.node.vault.keystore
        let before = try keystore.allTerms().map(\.digest)
        nodes.clocks.set(firstMs: 25 * 3_600_000, secondMs: 25 * 3_600_000)
        // A block says that the day is over.
        _ = try await hospital.create("Patient")
        _ = try hospital.prepare("\(patient)", with: clinic.member)
        let after = try keystore.allTerms().map(\.digest)
        let named = try #require(try hospital.node.engine.state.share(share)?.terms)
        #expect(before.count == 2 && after.count == 2)
        #expect(Set(before).intersection(after).map(\.bytes.field) == [named])
        try await nodes.stop()
    }

    /// A receipt lists records, so only the member that owns them gets it.
    @Test func erasureReceiptsGoOnlyToTheCustodian() async throws {
        let nodes = try await TwoNodes()
        let (hospital, clinic) = try await nodes.parties()
        let patient = try await hospital.create("Patient")
        let share = try await hospital.share("\(patient)", with: clinic.member)
        _ = try await clinic.wait(for: "Patient", patient)
        try await hospital.end(share)
        var grant = WirePeopleCommand()
        grant.grantRole.person = clinic.wallet.person.bytes.field
        grant.grantRole.role = Role.privacyOfficer.rawValue
        _ = try await clinic.stamp("people", Wire.encode(grant))
        let own = try await clinic.create("Patient")
        let act = ErasureContractCommand.request(
            records: [own], ground: "unlawful", reason: "checked")
        let erasure = try await clinic.stamp("erasure", act.bytes)
        let state = clinic.node.engine.state
        try await TwoNodes.eventually("both are reported") {
            try state.erasure(erasure)?.standing == .done
                && state.share(share)?.receipt.isEmpty == false
        }
        var batch = WireShareBatch()
        batch.lacking = [erasure.bytes.field, share.bytes.field]
        let peer = try #require(
            try clinic.node.peers.nodes().first { $0.member == hospital.member })
        let progress = try Wire.decode(
            WireShareProgressList.self,
            from: try await clinic.node.takeShared(Wire.encode(batch), from: peer),
            what: "progress", limitBytes: SharingTransport.messageBytesMax)
        let known = [try #require(try clinic.node.eraser.receipts.read(share))]
        #expect(progress.receipts == known)
        #expect(try clinic.node.eraser.receipts.read(erasure) != nil)
        #expect(try await nodes.stopAndVerify() == [])
    }

    /// A file that two shares bring stays as long as one of them; and whoever names another
    /// member's file in a record of their own can have that erased all the same.
    @Test func aFileOutlastsTheShareWithWhichItCame() async throws {
        let nodes = try await TwoNodes()
        let (hospital, clinic) = try await nodes.parties()
        let patient = try await hospital.create("Patient")
        let upload = try FileUpload(
            hospital.records, mediaType: "text/plain",
            WriteRequest(caller: hospital.caller, reader: nil))
        try await upload.append([1, 2, 3])
        let file = try #require(try await upload.finish().row).record
        var shares: [Digest] = []
        for _ in 0..<2 {
            let document = try await hospital.create(
                "DocumentReference", Self.document(patient, file))
            shares.append(
                try await hospital.share(
                    "\(patient)", ["DocumentReference/\(document)"], with: clinic.member))
            _ = try await clinic.wait(for: "DocumentReference", document)
            try await TwoNodes.eventually("the file arrives") {
                try clinic.records.index.current(record: file) != nil
            }
        }
        let own = try await clinic.create("DocumentReference", Self.document(nil, file))
        let scope = try await clinic.records.erasure.scope(.record("\(own)"))
        #expect(scope.map(\.record) == [own])

        let state = clinic.node.engine.state
        try await hospital.end(shares[0])
        try await TwoNodes.eventually("the first copies are purged") {
            try state.share(shares[0])?.receipt.isEmpty == false
        }
        try await TwoNodes.eventually("the file comes again") {
            try clinic.node.vault.keystore.copies(of: shares[1]).contains { $0.record == file }
                && clinic.records.index.current(record: file) != nil
        }
        #expect(try await nodes.stopAndVerify() == [])
    }

    /// Too few of its fragments are left to rebuild it.
    @Test func lostRecordDoesNotBlockLaterOnes() async throws {
        let nodes = try await TwoNodes()
        let (hospital, clinic) = try await nodes.parties()
        let patient = try await hospital.create("Patient")
        let lost = try await hospital.create("Observation", Self.about(patient))
        let newest = try await hospital.create("Observation", Self.about(patient))
        let row = try required(hospital.records.index.current(record: lost))
        try await hospital.node.vault.lose(row.locator)
        _ = try await hospital.share("\(patient)", with: clinic.member)
        _ = try await clinic.wait(for: "Observation", newest)
        try await nodes.stop()
    }

    /// What a member shares of other patients stays as it is when one share ends, and does not come
    /// again.
    @Test func endingAShareDoesNotResendOtherShares() async throws {
        let nodes = try await TwoNodes()
        let (hospital, clinic) = try await nodes.parties()
        var shares: [Digest] = []
        for _ in 0..<2 {
            let patient = try await hospital.create("Patient")
            shares.append(try await hospital.share("\(patient)", with: clinic.member))
            _ = try await clinic.wait(for: "Patient", patient)
        }
        let ended = shares[0]
        let other = shares[1]
        let keystore = clinic.node.vault.keystore
        try await TwoNodes.eventually("the clinic notes how far it is") {
            try keystore.kept(other)?.progress.height ?? 0 > 0
        }
        // Nothing comes from here on.
        nodes.link.isSilent = true
        try await TwoNodes.eventually("the clinic asks") { nodes.link.isWaitedFor }
        let before = try keystore.kept(other)
        try await hospital.end(ended)
        try await TwoNodes.eventually("the copies are purged") {
            try clinic.node.engine.state.share(ended)?.receipt.isEmpty == false
        }
        #expect(try keystore.kept(other) == before)
        nodes.link.isSilent = false
        #expect(try await nodes.stopAndVerify() == [])
    }

    /// The batch continues from a position before the purge. The purged copies are still sent again
    /// under the remaining share.
    @Test func inFlightBatchSkipsNothingWhenAnOverlappingShareEnds() async throws {
        let nodes = try await TwoNodes()
        let (hospital, clinic) = try await nodes.parties()
        let patient = try await hospital.create("Patient")
        var shares: [Digest] = []
        for _ in 0..<2 {
            shares.append(try await hospital.share("\(patient)", with: clinic.member))
        }
        let keystore = clinic.node.vault.keystore
        let receiver = clinic.node.sharing.receiver
        try await TwoNodes.eventually("the clinic has gone through both") {
            try shares.allSatisfy { try keystore.kept($0)?.progress.height ?? 0 > 0 }
        }
        let ended = try #require(try keystore.copies().first).share
        // Nothing comes but by hand.
        nodes.link.isSilent = true
        try await TwoNodes.eventually("the clinic asks") { nodes.link.isWaitedFor }
        _ = try await hospital.create("Observation", Self.about(patient))
        try await nodes.agree()
        var progress = try receiver.progress(for: hospital.member)
        progress.shares.removeAll { $0.share == ended.bytes.field }
        let peer = try #require(
            try hospital.node.peers.nodes().first { $0.member == clinic.member })
        let batch = try await hospital.node.sharing.sender.answer(Wire.encode(progress), to: peer)
        #expect(batch.versions.count == 1)
        try await hospital.end(ended)
        try await TwoNodes.eventually("the copies are purged") {
            try clinic.node.engine.state.share(ended)?.receipt.isEmpty == false
        }
        _ = try await receiver.take(batch, from: hospital.member)
        nodes.link.isSilent = false
        _ = try await clinic.wait(for: "Patient", patient)
        #expect(try await nodes.stopAndVerify() == [])
    }

    /// Even if the copy claims to be a local staff member and a local Encounter references it.
    @Test func copiedPractitionerCreatesNoCareRelationship() async throws {
        let nodes = try await TwoNodes()
        let (hospital, clinic) = try await nodes.parties()
        let patient = try await hospital.create("Patient")
        let person = clinic.caller.person
        // It goes along since it names the patient.
        let doctor = try await hospital.create(
            "Practitioner",
            #","extension":[{"url":"urn:x","valueReference":{"reference":"Patient/\#(patient)"}}],"#
                + #""identifier":[{"system":"urn:cairn:person","value":"\#(person)"}]"#)
        _ = try await hospital.share("\(patient)", with: clinic.member)
        let index = clinic.records.index
        try await TwoNodes.eventually("the copy arrives") {
            try index.current(record: doctor) != nil
        }
        let own = try await clinic.create("Patient")
        _ = try await clinic.create(
            "Encounter",
            #","status":"in-progress","class":{"code":"EMER"},"#
                + #""participant":[{"individual":{"reference":"Practitioner/\#(doctor)"}}],"#
                + #""subject":{"reference":"Patient/\#(own)"}"#)
        let subject = try #require(try index.subject(of: own))
        let treatment = try index.treatment(
            of: subject, by: person, atMs: Int64(TestNode.clock()), afterMs: 0)
        #expect(treatment == nil)
        try await nodes.stop()
    }

    /// Records are still pushed to a member from which pulling fails.
    @Test func sharesFlowWhenOnlyOneDirectionWorks() async throws {
        let nodes = try await TwoNodes()
        let (hospital, clinic) = try await nodes.parties()
        nodes.link.isRefusing = true
        let patient = try await clinic.create("Patient")
        _ = try await clinic.share("\(patient)", with: hospital.member)
        _ = try await hospital.wait(for: "Patient", patient)
        #expect(try await nodes.stopAndVerify() == [])
    }

    /// Between the end of a share and its purge nobody finds a copy, and no proof gives its content
    /// away.
    @Test func endedSharesCopiesAreHiddenBeforeThePurge() async throws {
        let nodes = try await TwoNodes()
        let (hospital, clinic) = try await nodes.parties()
        let patient = try await hospital.create("Patient")
        let share = try await hospital.share("\(patient)", with: clinic.member)
        _ = try await clinic.wait(for: "Patient", patient)
        let turn = await clinic.node.eraser.copyTurns.take(Eraser.copies)
        let refused = await #expect(throws: NodeError.self) {
            try await hospital.end(share)
            try await TwoNodes.eventually("the clinic knows that it is over") {
                try clinic.node.engine.state.share(share)?.endedBy.isEmpty == false
            }
            _ = try await clinic.node.proofs.proof(of: patient, version: nil, opening: true)
        }
        try await TwoNodes.eventually("its decisions know it, too") {
            clinic.node.sharing.table.share(share)?.endedBy.isEmpty == false
        }
        let page = try await clinic.reader.search(SearchQuery(type: "Patient", parameters: []))
        #expect(page.total == 0 && page.versions.isEmpty)
        #expect(try await clinic.served("Patient", "\(patient)") == nil)
        #expect(try clinic.records.ledgerHistory(of: patient).count == 1)
        turn.end()
        #expect(refused?.code == .gone)
        #expect(try await nodes.stopAndVerify() == [])
    }
}
