import CairnKit
import Foundation
import Testing

@testable import NodeTestSupport

/// A page's form as a browser holds it, without its boxes and drop-down lists.
private struct HeldForm {
    let action: String
    var values: [String: String] = [:]

    init(_ action: String, in page: TestReply) throws {
        self.action = action
        let forms = page.text.components(separatedBy: "<form")
        let found = forms.first { TestReply.attribute("action", in: $0) == action }
        let form = try #require(found, "\(page.text)").components(separatedBy: "</form>")[0]
        for (name, value) in TestReply.inputs(in: form) { values[name] = value }
        for area in form.components(separatedBy: "<textarea").dropFirst() {
            let name = try #require(TestReply.attribute("name", in: area))
            values[name] = String(area.drop { $0 != ">" }.dropFirst().prefix { $0 != "<" })
        }
    }

    func send(as user: TestPerson, _ typed: [String: String] = [:]) async throws -> TestReply {
        try await user.post(action, form: values.merging(typed) { $1 })
    }
}

@Suite(.features) struct SeenVersionTests {
    private static let notice = "Changed since you opened this page"

    @Test func everyActionAppliesToTheVersionThatItsUserSaw() async throws {
        try await Clinic.with { clinic in
            let colleague = try await clinic.site.enrol(.practitioner, name: "Dr. Lund")
            try await anAmendmentKeepsBothChanges(clinic, colleague)
            try await anErrorDoesNotRenewWhatWasSeen(clinic, colleague)
            try await aRefusalSaysWhoCameFirst(clinic, colleague)
            try await otherRecordsAndRepeatsAreNoConflict(clinic, colleague)
            try await aRecordThatOnlyTheTypingNamesIsChecked(clinic)
            try await aButtonAsksAndHidesWhatTheDeskMayNotRead(clinic, colleague)
            try await aFormWithoutRecordsKeepsBothChanges(clinic)
            try await typingForAFieldThatHasGoneIsShown(clinic)
            try await aDifferenceHasOnlyWhatCameOrWent(clinic, colleague)
            try await aStoppedPrescriptionNamesItsSuccessor(clinic, colleague)
        }
    }

    /// Writes a record of Patient/41.
    private func write(_ type: String, _ id: String, _ more: String, as user: TestPerson)
        async throws
    {
        let reply = try await user.put(
            "/fhir/\(type)/\(id)",
            json: #"{"resourceType":"\#(type)","id":"\#(id)","#
                + #""subject":{"reference":"Patient/41"},\#(more)}"#)
        try #require(reply.status < 300, "\(reply.text)")
    }

    private func problem(_ id: String, _ name: String, _ status: String, as user: TestPerson)
        async throws
    {
        let system = "http://terminology.hl7.org/CodeSystem/condition-clinical"
        try await write(
            "Condition", id,
            #""code":{"text":"\#(name)"},"#
                + #""clinicalStatus":{"coding":[{"system":"\#(system)","code":"\#(status)"}]}"#,
            as: user)
    }

    private func open(_ path: String, as user: TestPerson) async throws -> HeldForm {
        try HeldForm(path, in: try await user.get(path))
    }

    private func anAmendmentKeepsBothChanges(_ clinic: Clinic, _ colleague: TestPerson) async throws
    {
        func result(note: String) -> String {
            #""status":"final","code":{"text":"Reach"},"valueQuantity":{"value":5,"unit":"cm"},"#
                + #""note":[{"text":"\#(note)"}]"#
        }
        try await write("Observation", "reach", result(note: "Seated"), as: clinic.doctor)
        let form = try await open("/corrections/Observation/reach/amend", as: clinic.doctor)
        try await write("Observation", "reach", result(note: "Standing"), as: colleague)
        let asked = try await form.send(
            as: clinic.doctor, ["valueQuantity-value": "7", "reason": "Typo"])
        #expect(asked.status == 409)
        #expect(asked.shows(Self.notice, "Reach: changed by Dr. Lund", "Seated", "Standing"))
        let again = try HeldForm(form.action, in: asked)
        #expect(again.values["valueQuantity-value"] == "7" && again.values["reason"] == "Typo")
        #expect(try await again.send(as: clinic.doctor).status == 204)
        let stored = try await clinic.doctor.get("/fhir/Observation/reach")
        #expect(stored.shows(#""value":7"#, "Standing"))
    }

    private func anErrorDoesNotRenewWhatWasSeen(_ clinic: Clinic, _ colleague: TestPerson)
        async throws
    {
        let doctor = clinic.doctor
        let time = ["time": moment(inMinutes: -1)]
        try await problem("cough", "Cough", "active", as: doctor)
        let form = try await open("/care/problems/cough", as: doctor)
        try await problem("other", "Sprain", "active", as: colleague)
        let invalid = try await form.send(as: doctor)
        var held = try HeldForm(form.action, in: invalid)
        #expect(invalid.status == 422 && held.values["form-seen"] == form.values["form-seen"])
        for name in ["Bronchitis", "Pneumonia"] {
            try await problem("cough", name, "active", as: colleague)
            let asked = try await held.send(as: doctor, time)
            #expect(asked.status == 409 && asked.shows("\(name): changed by Dr. Lund"))
            held = try HeldForm(form.action, in: asked)
        }
        #expect(try await held.send(as: doctor, time).status == 204)
        #expect(try await doctor.get("/fhir/Condition/cough").shows("Pneumonia", "resolved"))
    }

    private func aRefusalSaysWhoCameFirst(_ clinic: Clinic, _ colleague: TestPerson) async throws {
        let time = moment(inMinutes: -1)
        try await problem("rash", "Rash", "active", as: clinic.doctor)
        let form = try await open("/care/problems/rash", as: clinic.doctor)
        try await problem("rash", "Rash", "inactive", as: colleague)
        let asked = try await form.send(as: clinic.doctor, ["time": time])
        #expect(asked.status == 409 && asked.shows("Dr. Lund", "inactive", "no longer open"))
        #expect(try asked.value("time") == time)
    }

    private func otherRecordsAndRepeatsAreNoConflict(_ clinic: Clinic, _ colleague: TestPerson)
        async throws
    {
        try await problem("itch", "Itch", "active", as: clinic.doctor)
        let form = try await open("/care/problems/itch", as: clinic.doctor)
        try await problem("other", "Sprain", "inactive", as: colleague)
        let time = ["time": moment(inMinutes: -1)]
        #expect(try await form.send(as: clinic.doctor, time).status == 204)
        #expect(try await !form.send(as: clinic.doctor, time).shows(Self.notice))
        #expect(
            try await clinic.doctor.get("/fhir/Condition/itch").json.at("meta.versionId") == "2")

        let forged = try await form.send(as: clinic.doctor, ["form-seen": "AAAA"])
        #expect(forged.status == 400)
    }

    private func aRecordThatOnlyTheTypingNamesIsChecked(_ clinic: Clinic) async throws {
        let clerk = clinic.clerk
        let other = try await clinic.site.enrol(.registrationClerk)
        func price(_ amount: String) -> [String: String] {
            ["title": "Dressing", "price": amount, "currency": "EUR"]
        }
        try await other.save("/care/prices", price("4"))
        let form = try await open("/care/prices", as: clerk)
        try await other.save("/care/prices", price("6"))
        let asked = try await form.send(as: clerk, price("5"))
        #expect(asked.status == 409 && asked.shows(Self.notice, "changed by"))
        let again = try HeldForm(form.action, in: asked)
        for _ in 0..<2 { #expect(try await !again.send(as: clerk).shows(Self.notice)) }
        #expect(try await clerk.get("/care/prices").shows("5.00 EUR"))
    }

    private func aButtonAsksAndHidesWhatTheDeskMayNotRead(_ clinic: Clinic, _ colleague: TestPerson)
        async throws
    {
        let clerk = clinic.clerk
        try await clinic.doctor.save(
            "/care/patients/41/appointment",
            [
                "clinician": "\(clinic.doctor.id)", "time": moment(inMinutes: 5), "minutes": "20",
                "reason": "Insomnia", "mode": "in-person",
            ])
        let id = try await clinic.doctor.id(of: "Appointment")
        let page = try await clerk.get("/care/appointments/\(id)")
        let button = try HeldForm("/care/appointments/\(id)/check-in", in: page)
        let changed = try await colleague.get("/fhir/Appointment/\(id)").text
            .replacing("Insomnia", with: "Nightmares").replacing("\"booked\"", with: "\"arrived\"")
        try #require(
            try await colleague.put("/fhir/Appointment/\(id)", json: changed).status == 200)
        let asked = try await button.send(as: clerk)
        #expect(asked.status == 409 && asked.shows("changed by Dr. Lund", "booked", "arrived"))
        #expect(!asked.shows("Insomnia") && !asked.shows("Nightmares"))
        #expect(try await clinic.doctor.find("Encounter").isEmpty)
        #expect(try await HeldForm(button.action, in: asked).send(as: clerk).status == 204)
    }

    private func aFormWithoutRecordsKeepsBothChanges(_ clinic: Clinic) async throws {
        let administrator = clinic.site.administrator
        let path = "/setup/profile"
        let zone = ["zone": "Pacific/Auckland"]
        let profile = zone.merging(["address": "1 Quay Street", "telephone": "555 0100"]) { $1 }
        try await administrator.save(path, profile)
        let form = try await open(path, as: administrator)
        try await administrator.save(path, profile.merging(["telephone": "555 0199"]) { $1 })
        let asked = try await form.send(
            as: administrator, zone.merging(["address": "2 Hill Road"]) { $1 })
        #expect(asked.status == 409 && asked.shows(Self.notice, "555 0100", "555 0199"))
        #expect(try await HeldForm(path, in: asked).send(as: administrator, zone).status == 204)
        #expect(try await administrator.get(path).shows("2 Hill Road", "555 0199"))
    }

    /// The first clerk has no Practitioner, and is named by an administrator.
    private func typingForAFieldThatHasGoneIsShown(_ clinic: Clinic) async throws {
        let clerk = clinic.clerk
        let first = try await clinic.site.enrol(.registrationClerk)
        try await clinic.site.administrator.save("/people/\(first.id)/name", ["name": "Mele Tui"])
        let path = "/care/patients/41/details"
        let form = try await open(path, as: clerk)
        try await first.save(path, ["city": "Vaitogi"])
        let alone = try await form.send(as: clerk, ["city": "Leone"])
        #expect(alone.status == 409 && alone.shows("changed by Mele Tui", "Vaitogi", "Leone"))
        let asked = try await form.send(as: clerk, ["city": "Leone", "street": "2 Main Road"])
        #expect(asked.status == 409 && asked.shows("no longer here", "Leone"))
        #expect(try await HeldForm(path, in: asked).send(as: clerk).status == 204)
        let stored = try await clerk.get("/fhir/Patient/41")
        #expect(stored.shows("Vaitogi", "2 Main Road") && !stored.shows("Leone"))
    }

    private func aDifferenceHasOnlyWhatCameOrWent(_ clinic: Clinic, _ colleague: TestPerson)
        async throws
    {
        let common = #""status":"final","code":{"text":"Span"},"valueString":"wide","#
        let before = #""performer":[{"display":"Ana"},{"display":"Ben"}]"#
        let now =
            #""performer":[{"display":"Ben"},{"display":"Ana"}],"#
            + #""extension":[{"url":"https://example.org/entry","extension":["#
            + #"{"url":"kind","valueCode":"payment"},"#
            + #"{"url":"amount","valueMoney":{"value":10,"currency":"USD"}}]}]"#
        try await write("Observation", "span", common + before, as: clinic.doctor)
        let form = try await open("/corrections/Observation/span/amend", as: clinic.doctor)
        try await write("Observation", "span", common + now, as: colleague)
        let asked = try await form.send(as: clinic.doctor, ["reason": "Typo"])
        #expect(asked.status == 409 && asked.shows(Self.notice, "Payment", "10 USD"))
        #expect(!asked.shows("Ben; Ana"))
    }

    private func aStoppedPrescriptionNamesItsSuccessor(_ clinic: Clinic, _ colleague: TestPerson)
        async throws
    {
        func order(_ status: String, _ dose: String) -> String {
            #""status":"\#(status)","intent":"order","#
                + #""medicationCodeableConcept":{"text":"Amlodipine"},"#
                + #""dosageInstruction":[{"text":"\#(dose) once a day"}]"#
        }
        let type = "MedicationRequest"
        try await write(type, "low", order("active", "5 mg"), as: clinic.doctor)
        let form = try await open("/care/patients/41/stop?medicine=\(type)/low", as: clinic.doctor)
        try await write(type, "low", order("stopped", "5 mg"), as: colleague)
        let prior = #","priorPrescription":{"reference":"MedicationRequest/low"}"#
        try await write(type, "high", order("active", "10 mg") + prior, as: colleague)
        let asked = try await form.send(as: clinic.doctor, ["reason": "Oedema"])
        #expect(asked.status == 409 && asked.shows("Replaced by: Amlodipine", "10 mg once a day"))
    }
}
