import Backup
import CLIKit
import ClientKit
import Erasure
import FHIR
import FeatureKit
import Foundation
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
@testable import NodeTestSupport
import Proofs
import RecordStore
import Sharing
import Testing
import struct LedgerCore.Digest

/// What a node answers once records were erased, and what keeps it from erasing them.
@Suite("Erasure", .features, .timeLimit(.minutes(5)))
struct ErasureTests {
    @Test func erasedRecordIsGoneEverywhereAndOthersAreUnchanged() async throws {
        try await ErasureStage.with { stage in
            let (patient, observations) = try await stage.patient()
            let other = try await stage.patient()
            #expect(try await stage.count("Observation", "subject=Patient/\(patient)") == 2)
            let (id, _) = try await stage.erase(.record("Observation/\(observations[0])"))
            for version in [nil, "1", "2"] {
                let problem = await stage.problem("Observation", observations[0], version: version)
                #expect(problem?.code == .gone)
                #expect(problem?.message.contains("\(id)") == true)
            }
            let history = try await stage.records.history(
                type: "Observation", id: observations[0], count: 10)
            #expect(history.versions.isEmpty && history.erasure?.erasure == id)
            #expect(try await stage.count("Observation", "subject=Patient/\(patient)") == 1)
            #expect(await stage.problem("Observation", observations[1]) == nil)
            #expect(await stage.problem("Patient", patient) == nil)
            await #expect(throws: NodeError.self) {
                try await stage.records.erasure.scope(.record("Observation/\(observations[0])"))
            }
            // Nothing follows it, under its id either.
            let again =
                #"{"resourceType":"Observation","id":"\#(observations[0])","status":"final","#
                + #""code":{"text":"x"}}"#
            await #expect {
                try await stage.records.update(
                    type: "Observation", id: observations[0], body: Array(again.utf8),
                    stage.node.request())
            } throws: {
                ($0 as? NodeError)?.code == .gone
            }
            // Proofs of others hold; of it there is none.
            let trust = ProofTrust.genesis(stage.node.node.identity.genesis.bytes)
            let record = try #require(Identifier(hex: other.observations[0]))
            let proof = try await stage.node.node.proofs.proof(
                of: record, version: 1, opening: true)
            #expect(
                try ProofVerifier(trust: trust, contracts: Installation.contracts).verify(proof)
                    .content != nil)
            let erased = try #require(Identifier(hex: observations[0]))
            await #expect(throws: NodeError.self) {
                try await stage.node.node.proofs.proof(of: erased, version: nil, opening: false)
            }
        }
    }

    @Test func erasingAPatientErasesAllTheirRecords() async throws {
        try await ErasureStage.with { stage in
            let (patient, observations) = try await stage.patient()
            let other = try await stage.patient()
            _ = try await stage.erase(.subject(patient))
            for (type, id) in [("Patient", patient)] + observations.map({ ("Observation", $0) }) {
                #expect(await stage.problem(type, id)?.code == .gone)
            }
            #expect(try await stage.count("Patient", "name=quetzal") == 1)
            #expect(await stage.problem("Patient", other.patient) == nil)
            #expect(await stage.problem("Observation", other.observations[0]) == nil)

            // Many clients give ids of their own that look like a record's.
            let own = String(repeating: "4", count: 32)
            let body = #"{"resourceType":"Patient","id":"\#(own)"}"#
            _ = try await stage.records.update(
                type: "Patient", id: own, body: Array(body.utf8), stage.node.request())
            #expect(try await stage.records.erasure.scope(.subject(own)).map(\.fhirID) == [own])
        }
    }

    /// Whoever repeats a transaction gets its answer, also where a part of it was erased.
    @Test func aRepeatedTransactionDoesNotWaitForWhatWasErased() async throws {
        try await ErasureStage.with { stage in
            let (_, observations) = try await stage.patient()
            let finding = #"{"resourceType":"Observation","status":"final","code":{"text":"x"}}"#
            let entries = [
                #"{"resource":{"resourceType":"Patient"},"#
                    + #""request":{"method":"POST","url":"Patient"}}"#,
                #"{"request":{"method":"DELETE","url":"Observation/\#(observations[0])"}}"#,
                #"{"request":{"method":"DELETE","url":"Observation/nobody"}}"#,
                #"{"resource":\#(finding),"request":{"method":"POST","url":"Observation"}}"#,
                #"{"resource":\#(finding),"request":{"method":"POST","url":"Observation"}}"#,
            ].joined(separator: ",")
            let bundle = #"{"resourceType":"Bundle","type":"transaction","entry":[\#(entries)]}"#
            func send() async throws -> [VersionRow?] {
                let outcome = try await BundleProcessor(stage.records, stage.node.request(key: "k"))
                    .process(Array(bundle.utf8))
                return outcome.entries.map { entry in
                    if case .written(let write) = entry { write.row } else { nil as VersionRow? }
                }
            }
            let made = try await send()
            let gone = try #require(made[3]).reference
            _ = try await stage.erase(.record(gone))
            _ = try await stage.erase(.record("Observation/\(observations[0])"))
            #expect(try await send() == [made[0], nil, nil, nil, made[4]])
        }
    }

    /// A file goes with the resource that names it, but not while another one does.
    @Test func filesGoWithTheResourceThatNamesThem() async throws {
        try await ErasureStage.with { stage in
            let file = try await stage.create(
                "Binary", #","contentType":"text/plain","data":"aGVsbG8=""#)
            let about =
                #","status":"current","content":[{"attachment":{"url":"Binary/\#(file)"}}]"#
            let document = try await stage.create("DocumentReference", about)
            let target = ErasureTarget.record("DocumentReference/\(document)")
            let scope = try await stage.records.erasure.scope(target)
            #expect(Set(scope.map(\.fhirID)) == [file, document])

            // Who asks for the record alone, as patients do, does not leave the file behind.
            let record = try #require(Identifier(hex: document))
            let asked = try await stage.give(
                .request(records: [record], ground: "unlawful", reason: nil))
            let decision = ErasureContractCommand.decide(
                asked.id, approved: true, reason: "checked")
            #expect(try await stage.give(decision).refusal?.contains("Binary/\(file)") == true)

            _ = try await stage.create("DocumentReference", about)
            #expect(try await stage.records.erasure.scope(target).map(\.fhirID) == [document])
            #expect(try await stage.give(decision).refusal == nil)
            _ = try await stage.node.node.certificates.certificate(asked.id)
            #expect(await stage.problem("Binary", file) == nil)
        }
    }

    @Test func aScopeOpensOnlyRecordsWithEarlierVersions() async throws {
        try await ErasureStage.with { stage in
            let patient = try await stage.create("Patient")
            let about = #","subject":{"reference":"Patient/\#(patient)"}"#
            for _ in 0..<10 { _ = try await stage.create("Condition", about) }
            // Background work may open some meanwhile.
            _ = try await TestNetwork.value("the scope opens nothing") { () -> Bool? in
                let before = try stage.node.node.workCounts()
                let scope = try await stage.records.erasure.scope(.subject(patient))
                let work = try stage.node.node.workCounts() - before
                return scope.count == 11 && work.openedVersions == 0 ? true : nil
            }
        }
    }

    /// Whoever sends a file is told its address with its version, and many name it by that. Other
    /// servers have files under the same ids, but for random ones.
    @Test func aFileMayBeNamedWithItsVersion() async throws {
        try await ErasureStage.with { stage in
            let nurse = Viewer(stage.node.node, [.nurse])
            // Where something is hidden, a file that no record names is its author's alone.
            try await stage.forbid(nurse, try await stage.create("Patient"))
            let request = WriteRequest(
                caller: stage.node.caller, base: ServerBase("http://localhost/fhir"), reader: nil)
            let given = #"{"resourceType":"Binary","id":"17","contentType":"text/plain"}"#
            _ = try await stage.records.update(
                type: "Binary", id: "17", body: Array(given.utf8), request)
            for (server, file, isOwn) in [
                ("https://lab.example", "17", false), ("http://localhost", "17", true),
                ("http://former.example", try await stage.file(), true),
            ] {
                let body =
                    #"{"resourceType":"DocumentReference","status":"current","content":"#
                    + #"[{"attachment":{"url":"\#(server)/fhir/Binary/\#(file)/_history/1"}}]}"#
                let made = try await stage.records.create(
                    type: "DocumentReference", body: Array(body.utf8), request)
                let document = try required(made.row).reference
                let isRead = try await nurse.refusal("Binary/\(file)") == nil
                #expect(isRead == isOwn, "\(server)")
                let scope = try await stage.records.erasure.scope(.record(document))
                #expect(scope.map(\.fhirID).contains(file) == isOwn, "\(server)")
            }
        }
    }

    /// Days pass between request and decision, in which records are corrected and results arrive.
    @Test func approvalIsRefusedIfTheScopeChangedSinceTheRequest() async throws {
        try await ErasureStage.with { stage in
            func ask(_ ids: [String]) async throws -> Digest {
                let records = try ids.map { try #require(Identifier(hex: $0)) }
                return try await stage.give(
                    .request(records: records, ground: "unlawful", reason: nil)
                ).id
            }
            func approve(_ id: Digest) async throws -> String? {
                try await stage.give(.decide(id, approved: true, reason: "checked")).refusal
            }
            func about(_ patient: String) -> String {
                #","status":"final","code":{"text":"x"},"#
                    + #""subject":{"reference":"Patient/\#(patient)"}"#
            }
            func put(_ id: String, about patient: String) async throws {
                let body = #"{"resourceType":"Observation","id":"\#(id)"\#(about(patient))}"#
                _ = try await stage.records.update(
                    type: "Observation", id: id, body: Array(body.utf8), stage.node.request())
            }
            let (patient, observations) = try await stage.patient()
            let right = try await stage.create("Patient")

            // With the wrong patient: somebody asks for its end, and somebody else puts it right.
            let wrong = try await ask([observations[0]])
            try await put(observations[0], about: right)
            #expect(try await approve(wrong)?.contains("Observation/\(observations[0])") == true)

            let file = try await stage.create("Binary", #","contentType":"text/plain""#)
            let naming =
                #","status":"current","content":[{"attachment":{"url":"Binary/\#(file)"}}]"#
            let both = try await ask([stage.create("DocumentReference", naming), file])
            let other = try await stage.create("DocumentReference", naming)
            #expect(try await approve(both)?.contains("DocumentReference/\(other)") == true)

            let all = try await ask([patient, observations[1]])
            try await put(observations[1], about: patient)
            let late = try await stage.create("Observation", about(patient))
            #expect(try await approve(all)?.contains("Observation/\(late)") == true)
            _ = try await stage.erase(.record("Observation/\(late)"))
            #expect(try await approve(all) == nil)
            _ = try await stage.node.node.certificates.certificate(all)
            #expect(await stage.problem("Patient", patient)?.code == .gone)
            #expect(await stage.problem("Observation", observations[0]) == nil)
            #expect(await stage.problem("Binary", file) == nil)
        }
    }

    /// Deleting a record releases its conditional-create reservation, which another record then
    /// takes.
    @Test func erasureKeepsAReservationThatAnotherRecordTookOver() async throws {
        try await ErasureStage.with { stage in
            let body = #"{"resourceType":"Patient","identifier":[{"system":"s","value":"1"}]}"#
            func register() async throws -> String {
                let made = try await stage.records.create(
                    type: "Patient", body: Array(body.utf8), ifNoneExist: "identifier=s|1",
                    stage.node.request())
                return try required(made.row).fhirID
            }
            let wrong = try await register()
            _ = try await stage.records.delete(
                type: "Patient", id: wrong, stage.node.request())
            let right = try await register()
            #expect(right != wrong)
            _ = try await stage.erase(.record("Patient/\(wrong)"))
            #expect(try await register() == right)
        }
    }

    /// The index is built anew from the chain: what was erased does not come back.
    @Test func aNewIndexDoesNotBringItBack() async throws {
        let folder = try TestFolder()
        let path = folder.path + "/data"
        let stage = try await ErasureStage(path)
        let (patient, observations) = try await stage.patient()
        let (id, certificate) = try await stage.erase(
            .record("Observation/\(observations[0])"))
        try await stage.node.stop()
        try FileManager.default.removeItem(atPath: stage.node.directory.index)
        let again = try await ErasureStage(path)
        #expect(await again.problem("Observation", observations[0])?.code == .gone)
        #expect(try await again.count("Observation", "subject=Patient/\(patient)") == 1)
        #expect(try await again.node.node.certificates.certificate(id) == certificate)
        try await again.node.stop()
        #expect(try await DataVerifier(again.node.directory).run().findings == [])
    }

    /// The same backup may be needed twice, and must not bring back what was erased between.
    @Test func aRestoredNodeTellsItsBackupWhatItErases() async throws {
        let folder = try TestFolder()
        let copy = folder.path + "/copy"
        let keys = folder.path + "/keys"
        let first = try await ErasureStage(folder.path + "/data")
        let id = try await first.create("Patient")
        _ = try await BackupWriter(
            of: first.node.directory, to: copy, keys: keys, features: Installation.current,
            clock: { TestNode.clock() }
        ).run(passphrase: "long", cost: .minimum)
        try await first.node.stop()
        func restore(_ name: String) async throws -> ErasureStage {
            let directory = DataDirectory("\(folder.path)/\(name)")
            _ = try await Restore(
                from: copy, keys: keys, to: directory, features: Installation.current
            )
            .run(passphrase: "long")
            return try await ErasureStage(directory.path)
        }
        let second = try await restore("second")
        #expect(await second.problem("Patient", id) == nil)
        _ = try await second.erase(.record("Patient/\(id)"))
        let eraser = second.node.node.eraser
        try await TwoNodes.eventually("all steps are made") { eraser.isDone(through: 0) }
        try await second.node.stop()
        let third = try await restore("third")
        #expect(await third.problem("Patient", id) != nil)
        try await third.node.stop()
    }

    /// The text was in the search index, and in files that were written since.
    @Test func noFileContainsErasedPlaintext() async throws {
        let folder = try TestFolder()
        let stage = try await ErasureStage(folder.path + "/data")
        let id = try await stage.create("Patient", #","name":[{"family":"Xochiquetzal-77"}]"#)
        _ = try await stage.erase(.record("Patient/\(id)"))
        try await stage.node.stop()
        let root = stage.node.directory.path
        let found = try FileManager.default.subpathsOfDirectory(atPath: root).filter { name in
            let bytes = FileManager.default.contents(atPath: "\(root)/\(name)") ?? Data()
            return ["Xochiquetzal-77", "xochiquetzal-77"].contains {
                bytes.range(of: Data($0.utf8)) != nil
            }
        }
        #expect(found == [])
    }

    /// A receipt is stored for years, and its signer can send it again.
    @Test func damagedErasureReceiptIsFetchedAgain() async throws {
        let nodes = try await TwoNodes()
        let (hospital, clinic) = try await nodes.parties()
        let patient = try await clinic.create("Patient")
        let share = try await clinic.share("\(patient)", with: hospital.member)
        _ = try await hospital.wait(for: "Patient", patient)
        var progress = WireShareProgressList()
        progress.receipts = [WireSignedReceipt()]
        progress.receipts[0].receipt = Data([0xff])
        let peer = try required(clinic.node.peers.nodes().first { $0.member == hospital.member })
        _ = try await clinic.node.sharing.sender.give(Wire.encode(progress), to: peer)

        try await clinic.end(share)
        let folder = clinic.node.configuration.directory.erasures
        let receipt = URL(filePath: "\(folder)/\(share).\(hospital.member)")
        try await TwoNodes.eventually("the receipt is there") {
            FileManager.default.fileExists(atPath: receipt.path)
        }
        let whole = try Data(contentsOf: receipt)
        try await nodes.stopSecond()
        try Data("damaged".utf8).write(to: receipt)
        try await nodes.startSecond()
        try await TwoNodes.eventually("it comes again") { try Data(contentsOf: receipt) == whole }
        #expect(try await nodes.stopAndVerify() == [])
    }
}
