import CairnKit
import TestSupport
import Testing

@testable import NodeTestSupport

/// The ward round follows every write, and costs what it shows.
@Suite(.features) struct WardRoundTests {
    private static let round = "/care/round"
    private static let subject = #","subject":{"reference":"Patient/41"}"#
    private static let dosages = ["Omeprazole": "20 mg daily", "Paracetamol": "500 mg q8h"]

    private func order(_ medicine: String, _ dosage: String, _ status: String = "active") -> String
    {
        Self.subject + #","status":"\#(status)","intent":"order","authoredOn":"2020-01-01","#
            + #""medicationCodeableConcept":{"text":"\#(medicine)"},"#
            + #""dosageInstruction":[{"text":"\#(dosage)"}]"#
    }

    private func dose(of medicine: String, at time: String, isGiven: Bool = true) -> String {
        Self.subject + #","status":"\#(isGiven ? "completed" : "not-done")","#
            + #""medicationCodeableConcept":{"text":"\#(medicine)"},"#
            + #""effectiveDateTime":"\#(time)","#
            + #""request":{"reference":"MedicationRequest/\#(medicine)"}"#
    }

    /// Admits the patient some minutes off the hour, so that no dose changes state during a test.
    private func admit(_ clinic: Clinic) async throws {
        let start = moment(inMinutes: -6_037)
        try await clinic.site.put(
            "Encounter", "e",
            Self.subject + #","status":"in-progress","class":{"code":"IMP"},"#
                + #""period":{"start":"\#(start)"}"#)
    }

    @Test func theRoundIsWhatTheRecordsSay() async throws {
        try await Clinic.with { clinic in
            var random = SeededGenerator(announcing: "theRoundIsWhatTheRecordsSay")
            try await admit(clinic)
            let asNeeded = order("Amoxicillin", "500 mg tid prn")
            try await clinic.site.put("MedicationRequest", "Amoxicillin", asNeeded)
            var active = Set<String>()
            var prescribed = Set<String>()
            var isAllergic = false
            for step in 0..<Soak.times(30, long: 300) {
                let medicine = Bool.random(using: &random) ? "Omeprazole" : "Paracetamol"
                let kind =
                    prescribed.insert(medicine).inserted ? 0 : Int.random(in: 0..<7, using: &random)
                if kind == 0 {
                    active.formSymmetricDifference([medicine])
                    let status = active.contains(medicine) ? "active" : "stopped"
                    let more = order(medicine, Self.dosages[medicine] ?? "", status)
                    try await clinic.site.put("MedicationRequest", medicine, more)
                } else if kind == 1 {
                    isAllergic.toggle()
                    try await clinic.site.put(
                        "AllergyIntolerance", "a",
                        #","patient":{"reference":"Patient/41"},"#
                            + #""code":{"text":"\#(isAllergic ? "Penicillin" : "Latex")"}"#)
                } else {
                    let time = moment(inMinutes: -17 - 60 * .random(in: 0..<60, using: &random))
                    try await clinic.site.put(
                        "MedicationAdministration", "d\(step)",
                        dose(of: medicine, at: time, isGiven: kind > 2))
                }
                // A patient's own form is made from the records, and not from the kept chart.
                let form = try await clinic.nurse.get("/care/patients/41/round")
                let omitted = form.text.matches(of: /([0-9]+) doses? omitted,/).compactMap {
                    Int($0.output.1)
                }
                let lead =
                    "Due: \(form.text.ranges(of: "Due · ").count). "
                    + "Late: \(form.text.ranges(of: "Late · ").count). "
                    + "Omitted: \(omitted.reduce(0, +))."
                let page = try await clinic.nurse.get(Self.round)
                #expect(page.shows(lead), "step \(step)")
                #expect(page.shows("Severe alert") == isAllergic, "step \(step)")
                let listed = Set(prescribed.filter { page.shows($0) })
                #expect(listed.isSuperset(of: active), "step \(step)")
                #expect(listed == prescribed.filter { form.shows($0) }, "step \(step)")
            }
        }
    }

    @Test func earlierDosesCostNothingButAHiddenOneIsStated() async throws {
        try await Clinic.with { clinic in
            func record(_ numbers: Range<Int64>) async throws {
                let times = numbers.map { ($0, moment(inMinutes: -17 - 480 * $0)) }
                try await clinic.putAll(
                    times.map {
                        ("MedicationAdministration", "d\($0)", dose(of: "Paracetamol", at: $1))
                    }
                        + numbers.map { ("Location", "l\($0)", #","status":"active""#) })
            }
            try await admit(clinic)
            try await clinic.site.put(
                "MedicationRequest", "Paracetamol", order("Paracetamol", "500 mg q8h"))
            try await record(0..<10)
            try await clinic.requireFlatCost(of: Self.round) { try await record(10..<100) }

            try await clinic.patient.consent(
                about: "41",
                #""type":"deny","actor":[{"reference":{"identifier":"#
                    + #"{"system":"urn:cairn:member","value":"\#(clinic.site.id)"}}}],"#
                    + #""data":[{"meaning":"instance","#
                    + #""reference":{"reference":"MedicationAdministration/d99"}}]"#)
            #expect(try await clinic.nurse.get(Self.round).shows("may not read all prescriptions"))
        }
    }

    @Test func noDoseIsDueForAPatientWhoHasDied() async throws {
        try await Clinic.with { clinic in
            try await admit(clinic)
            try await clinic.site.put(
                "MedicationRequest", "Paracetamol", order("Paracetamol", "500 mg q8h"))
            #expect(try await clinic.nurse.get(Self.round).shows("Paracetamol"))
            try await clinic.site.put("Patient", "41", #","deceasedBoolean":true"#)
            let round = try await clinic.nurse.get(Self.round)
            #expect(round.shows("no doses are listed", "deceased", "Due: 0. Late: 0."))
            #expect(!round.shows("Paracetamol"))
            #expect(try await clinic.nurse.get("/care/ward").shows("deceased"))
            let own = try await clinic.nurse.get("/care/patients/41/round")
            #expect(own.shows("has died", "Not due") && !own.shows("omitted"), "\(own.text)")
            try await clinic.site.put(
                "Patient", "41", #","deceasedDateTime":"\#(moment(inMinutes: -60))""#)
            let path = "/care/patients/41/round"
            var form = [
                "order-Paracetamol.outcome": "given", "order-Paracetamol.dose": "500 mg",
                "order-Paracetamol.reason": "Recorded late", "time": moment(inMinutes: -30),
            ]
            #expect(try await clinic.nurse.post(path, form: form).shows("Check the time"))
            form["time"] = moment(inMinutes: -90)
            try await clinic.nurse.confirm(path, form, "has died")
            let list = try await clinic.doctor.get("/care/patients/41/medicines")
            #expect(list.shows("Paracetamol") && !list.shows("?renew=") && !list.shows("?change="))
        }
    }

    @Test func anAlertAppearsAtOnceWhenAMedicationArrivesOrAnObjectionLapses() async throws {
        try await TestNetwork.with(["Clinic"]) { network in
            let site = network[0]
            let nurse = try await site.enrol(.nurse)
            let patient = try await site.enrolPatient("41")
            func hasAlert() async throws -> Bool {
                try await nurse.get(Self.round).shows("Severe alert")
            }
            try await site.put(
                "Encounter", "e", Self.subject + #","status":"in-progress","class":{"code":"IMP"}"#)
            try await site.put(
                "AllergyIntolerance", "a",
                #","patient":{"reference":"Patient/41"},"code":{"text":"Penicillin"}"#)
            try await site.put(
                "MedicationRequest", "r",
                Self.subject + #","status":"active","intent":"order","#
                    + #""medicationReference":{"reference":"Medication/m"}"#)
            #expect(try await nurse.get(Self.round).status == 200)
            try await site.put("Medication", "m", #","code":{"text":"Amoxicillin"}"#)
            #expect(try await hasAlert())

            let end = Instant.format(Int64(network.nowMs) + 120_000)
            try await patient.consent(
                about: "41",
                #""type":"deny","period":{"end":"\#(end)"},"actor":[{"reference":{"identifier":"#
                    + #"{"system":"urn:cairn:member","value":"\#(site.id)"}}}],"#
                    + #""data":[{"meaning":"instance","#
                    + #""reference":{"reference":"AllergyIntolerance/a"}}]"#)
            #expect(try await !hasAlert())
            try await network.pass(ms: 121_000)
            #expect(try await hasAlert())
        }
    }
}
