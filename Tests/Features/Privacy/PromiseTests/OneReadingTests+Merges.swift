import Contracts
import FHIR
import FeatureKit
import Foundation
import LedgerCore
import LedgerRuntime
import NodeSupport
import RecordStore
import TestSupport
import Testing

@testable import NodeTestSupport

/// Rules, shares and deaths follow a merge and its undoing.
extension OneReadingTests {
    /// An objection on the duplicate holds for the survivor's share, and shows on her page.
    func expectRulesToFollow(_ stage: TwinStage) async throws {
        let twin = stage[.merged]
        let reader = stage.clinic.administrator
        let record = try await stage.hospital.record(ofPatient: twin.id)
        try await stage.hospital.share(patient: twin.id, with: stage.clinic)
        func waitUntilShared(_ isShared: Bool) async {
            await #expect(throws: Never.self) {
                try await stage.network.eventually("shared: \(isShared)") {
                    try await (reader.get("/fhir/Patient/\(record)").status == 200) == isShared
                }
            }
        }
        await waitUntilShared(true)
        let id = try await twin.account.sign(
            #""type":"deny","purpose":[{"code":"TREAT"}]"#, about: twin.duplicate)
        await waitUntilShared(false)
        let listed = try await twin.account.get("/api/v1/consents?subject=\(twin.id)")
        #expect(listed.shows("\(id)"))
        try await twin.account.end(id)
        await waitUntilShared(true)
    }

    /// A share loses a duplicate's records when the merge is undone, and regains them.
    func expectSharesToFollow(_ stage: TwinStage) async throws {
        let twin = stage[.shared]
        let third = try await stage.clinic.record(ofPatient: twin.third)
        try await stage.decide("unlink", twin.third, twin.duplicate, at: stage.clinic)
        try await stage.waitForSharedFacts(without: Twin.onThird)
        try await stage.network.eventually("the copies are destroyed") {
            try stage.hospital.node.records.index.current(record: third) == nil
        }
        let officer = try await stage.clinic.enrol(.privacyOfficer)
        let log = try await officer.page("/patients/\(twin.third)/access/list")
        #expect(log.contains("Hospital"))
        try await stage.decide("merge", twin.third, twin.duplicate, at: stage.clinic)
        try await stage.waitForSharedFacts(without: [])
        // A later record of the duplicate follows too.
        let place = twin.history.count
        try await TwinStage.post(
            [TwinStage.entry(twin.history[2], twin.marker(place), twin.third)],
            as: stage.clinic.administrator)
        try await stage.network.eventually("the new allergy has arrived") {
            try await twin.facts(in: stage.doctor.page("/patients/\(twin.id)")).contains(place)
        }
    }

    /// What she signs while she is wrongly merged into somebody else stays hers.
    func expectNothingToOutlastAMerge(_ stage: TwinStage) async throws {
        let twin = stage[.restated]
        let researcher = try await stage.hospital.enrol(.researcher)

        let stranger = try await stage.hospital.enrol(.patient)
        try await stage.hospital.put("Patient", "stranger", stranger.identifier)
        let theirs = try await stranger.sign(
            #""type":"deny","purpose":[{"code":"HPAYMT"}]"#, about: "stranger")
        try await stage.decide("merge", twin.id, "stranger")
        await #expect(throws: (any Error).self) { try await twin.account.end(theirs) }
        func rule(_ type: String, _ role: String) -> String {
            #""type":"\#(type)","actor":[{"reference":"#
                + #"{"identifier":{"system":"urn:cairn:role","value":"\#(role)"}}}]"#
        }
        try await twin.account.sign(rule("deny", "nurse"), about: "stranger")
        try await twin.account.sign(
            rule("permit", "researcher") + #","purpose":[{"code":"HRESCH"}]"#, about: "stranger")
        func readers(of id: String) async throws -> [Bool] {
            var reads = [Bool]()
            for person in [twin.account, stage.nurse, researcher] {
                reads.append(try await person.get("/fhir/Patient/\(id)").status == 200)
            }
            return reads
        }
        for id in [twin.id, "stranger"] {
            #expect(try await readers(of: id) == [true, false, true], "\(id)")
        }
        let refused = try await stage.clerk.post(
            "/api/v1/patient-links",
            json: #"{"action":"merge","patient":"\#(stage[.buried].id)","other":"stranger"}"#)
        #expect(refused.status == 403)
        try await stage.decide("unlink", twin.id, "stranger")
        #expect(try await readers(of: twin.id) == [true, false, false])
        #expect(try await readers(of: "stranger") == [false, true, false])
        try await stranger.end(theirs)
        try await stage.network.restart(stage.hospital)
        #expect(try await readers(of: "stranger") == [false, true, false])
    }

    /// An alert about a stranger's allergy leaves her chart with the stranger.
    func expectAlertsToFollow(_ stage: TwinStage) async throws {
        for id in ["lea", "leah"] { try await stage.hospital.put("Patient", id) }
        try await stage.hospital.put(
            "AllergyIntolerance", "leahs",
            #","patient":{"reference":"Patient/leah"},"code":{"text":"Penicillin"}"#)
        try await stage.decide("merge", "leah", "lea")
        #expect(
            try await stage.prescribe("leas", "Amoxicillin 500 mg", for: "lea").contains("Severe"))
        #expect(try await stage.doctor.find("DetectedIssue?patient=lea").count == 1)
        try await stage.decide("unlink", "leah", "lea")
        #expect(try await stage.doctor.find("DetectedIssue?patient=lea").isEmpty)
    }

    /// A death that another of her Patients records counts everywhere, and ends nothing for good.
    func expectDeathToFollow(_ stage: TwinStage) async throws {
        let twin = stage[.none]
        // The check takes the markers for one substance, to which she is allergic.
        let order = "paracetamol"
        try await stage.prescribe(order, "Paracetamol 500 mg", for: twin.id)
        func state(_ route: String = "status") async throws -> String? {
            try await stage.doctor.post(
                "/api/v1/prescriptions/\(route)", json: #"{"prescription":"\#(order)"}"#
            ).json.at("state")
        }
        func deadPages() async throws -> [String] {
            var pages = [String]()
            for pattern in Self.patterns where pattern.contains("{id}") {
                let text = try await stage.doctor.get(path(pattern, twin)).text
                if text.contains(/(?i)deceased|has died/) { pages.append(pattern) }
            }
            let search = try await stage.doctor.page("/patients?q=1970-02-03")
            let line = search.firstMatch(of: try Regex(#"/patients/\#(twin.id)".*?</a>"#))?.0
            if try #require(line).contains(/deceased|died/) { pages.append("search") }
            return pages
        }
        let living = try await deadPages()
        #expect(try await state("token") == "active")
        let dead = #","deceasedDateTime":"2025-01-01""#
        try await stage.hospital.put("Patient", "namesake", stage.demographics(twin) + dead)
        try await stage.decide("merge", "namesake", twin.id)
        let linked = try await deadPages()
        #expect(try await state() == "on-hold")
        #expect(
            try await stage.prescribe("late", "Omeprazole 20 mg", for: twin.id).contains("died"))
        try await stage.decide("unlink", "namesake", twin.id)
        #expect(try await deadPages() == living)
        #expect(try await state() == "active")
        try await stage.hospital.put(
            "Patient", twin.id, stage.demographics(twin, hasAccount: true) + dead)
        let own = try await deadPages()
        #expect(own.count > living.count + 1)
        #expect(Set(own).subtracting(linked) == [])
    }
}

extension TwinStage {
    /// Writes a prescription through FHIR; gives the warnings.
    @discardableResult
    fileprivate func prescribe(_ id: String, _ medicine: String, for patient: String) async throws
        -> String
    {
        let written = try await doctor.put(
            "/fhir/MedicationRequest/\(id)",
            json: #"{"resourceType":"MedicationRequest","id":"\#(id)","status":"active","#
                + #""intent":"order","subject":{"reference":"Patient/\#(patient)"},"#
                + #""medicationCodeableConcept":{"text":"\#(medicine)"},"#
                + #""dispenseRequest":{"quantity":{"value":30}}}"#)
        try #require(written.status == 201, "\(written.text)")
        return written.header("warning") ?? ""
    }
}

extension TestMember {
    fileprivate func record(ofPatient id: String) async throws -> Identifier {
        try #require(try node.records.index.current(type: "Patient", fhirID: id)).record
    }
}

extension TestPerson {
    fileprivate func end(_ rule: Digest) async throws {
        var command = WireBasisCommand()
        command.end.basis = rule.bytes.field
        command.end.reason = "withdrawn"
        try await stamp("basis", Wire.encode(command))
    }

    /// Signs a consent or an objection with these elements of its provision.
    @discardableResult
    fileprivate func sign(_ provision: String, about patient: String) async throws -> Digest {
        let prepared = try await post(
            "/api/v1/consents",
            json: #"{"resourceType":"Consent","patient":{"reference":"Patient/\#(patient)"},"#
                + #""provision":{\#(provision)}}"#)
        let bytes = try #require(
            try prepared.json.at("command").flatMap(Hex.decode), "\(prepared.text)")
        var command = WireBasisCommand()
        command.open = try Wire.decode(
            WireOpenBasis.self, from: bytes, what: "command", limitBytes: WireLimit.intentBytes)
        return try await stamp("basis", Wire.encode(command))
    }
}
