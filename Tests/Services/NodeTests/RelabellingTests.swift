import AccessPolicy
import ClientKit
import Consent
import Contracts
@testable import FeatureKit
import Identity
import LedgerCore
@testable import NodeTestSupport
@testable import RecordStore
import Testing
import Vault
@testable import VaultSharing

/// What another member may not have any more after a new label.
@Suite("Relabelling", .features, .timeLimit(.minutes(5)))
struct RelabellingTests {
    @Test func sensitiveRecordsAndWhatIsDerivedFromThemLeaveTheOtherMember() async throws {
        let nodes = try await TwoNodes()
        let (hospital, clinic) = try await nodes.parties()
        let patient = try await hospital.create("Patient")
        let about =
            #","status":"final","code":{"text":"x"},"subject":{"reference":"Patient/\#(patient)"}"#
        let finding = try await hospital.create("Observation", about)
        let report = try await hospital.create(
            "DiagnosticReport", about + #","result":[{"reference":"Observation/\#(finding)"}]"#)
        let other = try await hospital.create("Observation", about)
        _ = try await hospital.share("\(patient)", with: clinic.member)
        for (type, record) in [
            ("Observation", finding), ("DiagnosticReport", report), ("Observation", other),
        ] { _ = try await clinic.wait(for: type, record) }

        let access = hospital.node.access
        let caller = hospital.caller
        let changed = try await access.relabel(
            type: "Observation", id: "\(finding)", as: Choice([.hiv]), by: caller)
        #expect(
            Set(changed.map(\.reference))
                == ["Observation/\(finding)", "DiagnosticReport/\(report)"])
        #expect(changed.allSatisfy { $0.from.isEmpty && $0.to.codes == ["hiv"] })
        let vault = clinic.node.vault
        try await TwoNodes.eventually("nothing of them is left at the clinic") {
            let records = Set(try vault.keystore.copies().map(\.record))
            return try records == [patient, other] && vault.begunErasures().isEmpty
        }
        #expect(try await clinic.served("Observation", "\(finding)") == nil)
        #expect(try await clinic.served("DiagnosticReport", "\(report)") == nil)
        #expect(try await clinic.served("Observation", "\(other)") != nil)

        // The label goes, and both come again; what was said by hand stays.
        _ = try await access.relabel(
            type: "Observation", id: "\(finding)", as: .none, by: caller)
        _ = try await clinic.wait(for: "Observation", finding)
        _ = try await clinic.wait(for: "DiagnosticReport", report)
        let again = try await access.relabel(after: nil, by: caller)
        #expect(again.changed.isEmpty && again.last == nil)
        let trace = try await access.labels(type: "Observation", id: "\(finding)").changes
        #expect(trace.map(\.to.codes) == [[], ["hiv"], []])
        #expect(trace.allSatisfy { $0.person == caller.person })
        #expect(try await nodes.stopAndVerify() == [])
    }

    /// A consent ends and its copies are purged. Records derived from them still reveal their
    /// content.
    @Test func derivedRecordKeepsItsLabelAfterTheSourceCopyIsPurged() async throws {
        let nodes = try await TwoNodes()
        let (hospital, clinic) = try await nodes.parties()
        let ada = try await Speaking(.patient, at: hospital)
        let patient = try await hospital.put("Patient", "41", ada.identifier)
        let finding = try await hospital.create(
            "Observation",
            #","status":"final","subject":{"reference":"Patient/41"},"code":{"coding":[{"#
                + #""system":"http://loinc.org","code":"7917-8"}]}"#)
        var draft = ConsentDraft()
        draft.grantee = clinic.member
        draft.provision.role = Role.practitioner.rawValue
        draft.provision.operations = ["read"]
        draft.provision.purposes = ["treat"]
        draft.provision.sensitivity = ["hiv"]
        let prepared = try await hospital.node.access.consents.prepare(
            draft, of: "41", by: ada.person)
        let consent = try await ada.give(.open(prepared.command))
        _ = try await clinic.wait(for: "Observation", finding)

        let content =
            #","status":"final","code":{"text":"x"},"subject":{"reference":"Patient/\#(patient)"}"#
            + #","result":[{"reference":"Observation/\#(finding)"}]"#
        let report = try await clinic.create("DiagnosticReport", content)
        func label() throws -> [String]? {
            try clinic.records.index.found(record: report)?.data.sensitivity.codes
        }
        #expect(try label() == ["hiv"])
        _ = try await ada.give(.end(consent, reason: "withdrawn"))
        try await TwoNodes.eventually("the copy is gone") {
            try clinic.records.index.current(record: finding) == nil
        }
        _ = try await clinic.node.access.relabel(after: nil, by: clinic.caller)
        #expect(try label() == ["hiv"])
        try await clinic.put("DiagnosticReport", "\(report)", content)
        #expect(try label() == ["hiv"])
        #expect(try await nodes.stopAndVerify() == [])
    }

    /// Neither of a patient's two shares withdraws what the other delivers.
    @Test func overlappingSharesConvergeAfterATemporaryLabel() async throws {
        let nodes = try await TwoNodes()
        let (hospital, clinic) = try await nodes.parties()
        let patient = try await hospital.create("Patient")
        let about = #","subject":{"reference":"Patient/\#(patient)"}"#
        let plain = about + #","status":"final","code":{"text":"x"}"#
        try await hospital.put("Observation", "source", plain)
        let finding = try await hospital.put(
            "Observation", "o", plain + #","derivedFrom":[{"reference":"Observation/source"}]"#)
        // What comes after it goes with another message.
        let scan = String(repeating: "A", count: 5 << 20)
        let letter = try await hospital.create(
            "DocumentReference",
            about + #","status":"current","content":[{"attachment":{"data":"\#(scan)"}}]"#)
        let first = try await hospital.share("\(patient)", with: clinic.member)
        let second = try await hospital.share("\(patient)", with: clinic.member)
        _ = try await clinic.wait(for: "DocumentReference", letter)

        // The clinic hears of the mistake when it is corrected already.
        nodes.link.isSilent = true
        try await TwoNodes.eventually("the clinic asks") { nodes.link.isWaitedFor }
        for classes in [Choice([Sensitivity.hiv]), .none] {
            _ = try await hospital.node.access.relabel(
                type: "Observation", id: "source", as: classes, by: hospital.caller)
        }
        let places = try hospital.records.index.places(of: finding)
        let height = try required(places.first).place.height
        nodes.link.isSilent = false
        let keystore = clinic.node.vault.keystore
        try await TwoNodes.eventually("the clinic has gone through both") {
            try [first, second].allSatisfy {
                try keystore.kept($0)?.progress.height ?? 0 >= height
            }
        }
        let copies = try keystore.copies().filter { $0.record == finding }
        #expect(copies.map(\.version).sorted() == [1, 3])
        #expect(try await nodes.stopAndVerify() == [])
    }
}
