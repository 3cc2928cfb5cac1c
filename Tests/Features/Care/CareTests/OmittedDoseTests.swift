import CairnKit
import Testing

@testable import NodeTestSupport

/// What the round remembers: omitted doses until they are resolved, and doses by ingredient.
@Suite(.features) struct OmittedDoseTests {
    private static let notice = "A dose was omitted"

    private func subject(_ patient: String) -> String {
        #","subject":{"reference":"Patient/\#(patient)"}"#
    }

    private func stay(of patient: String, status: String = "in-progress") -> String {
        subject(patient) + #","status":"\#(status)","class":{"code":"IMP"},"#
            + #""period":{"start":"\#(moment(inMinutes: -40 * 1_440))"}"#
    }

    /// Admits a new patient.
    private func admit(_ patient: String, _ clinic: Clinic) async throws {
        try await clinic.putAll([
            ("Patient", patient, ""), ("Encounter", patient, stay(of: patient)),
        ])
    }

    private func order(
        _ medicine: String, _ dosage: String, for patient: String, hoursAgo: Int64,
        status: String = "active"
    ) -> String {
        subject(patient) + #","status":"\#(status)","intent":"order","#
            + #""authoredOn":"\#(moment(inMinutes: -60 * hoursAgo))","#
            + #""medicationCodeableConcept":{"text":"\#(medicine)"},"#
            + #""dosageInstruction":[\#(dosage)]"#
    }

    private func text(_ words: String) -> String { #"{"text":"\#(words)"}"# }

    private func record(
        _ outcome: String, _ order: String, _ dose: String = "", for patient: String,
        hoursAgo: Int64 = 0, isConfirmed: Bool = false, _ clinic: Clinic
    ) async throws -> TestReply {
        let path = "/care/patients/\(patient)/round"
        var form = [
            "order-\(order).outcome": outcome, "order-\(order).dose": dose,
            "order-\(order).reason": "As agreed", "time": moment(inMinutes: -60 * hoursAgo),
        ]
        let reply = try await clinic.nurse.post(path, form: form)
        guard isConfirmed,
            let box = reply.text.firstMatch(of: /name="confirmed"[^>]*value="(\w+)/)
        else { return reply }
        form["confirmed"] = String(box.1)
        return try await clinic.nurse.post(path, form: form)
    }

    private func notices(_ clinic: Clinic) async throws -> Int {
        try await clinic.doctor.get("/inbox").text.ranges(of: Self.notice).count
    }

    @Test func anOmittedDoseStaysUntilItIsResolved() async throws {
        try await Clinic.with { clinic in
            func prescribe(_ id: String, _ members: String) async throws {
                try await clinic.site.put("MedicationRequest", id, members)
            }
            func round() async throws -> TestReply { try await clinic.nurse.get("/care/round") }
            let stat = #"{"text":"2 g iv stat","timing":{"repeat":{"count":1}}}"#
            try await admit("7", clinic)
            try await prescribe("old", order("Ceftriaxone", stat, for: "7", hoursAgo: 72))
            try await prescribe("new", order("Meropenem", stat, for: "7", hoursAgo: 0))
            let q8h = text("500 mg po q8h")
            try await prescribe(
                "held", order("Metformin", q8h, for: "7", hoursAgo: 72, status: "on-hold"))
            #expect(try await round().shows("Ceftriaxone", "Omitted: 1.", "Not reviewed"))
            #expect(try await record("Withheld", "new", for: "7", clinic).status == 204)
            try await prescribe("held", order("Metformin", q8h, for: "7", hoursAgo: 72))
            let both = try await round()
            #expect(both.shows("Due: 1.", "Omitted: 2.") && !both.shows("Done"), "\(both.text)")
            #expect(try await notices(clinic) == 1)
            #expect(try await !clinic.nurse.get("/inbox").shows(Self.notice))

            let given = try await record(
                "given", "old", "2 g", for: "7", hoursAgo: 71, isConfirmed: true, clinic)
            #expect(given.status == 204, "\(given.text)")
            #expect(try await !round().shows("Ceftriaxone"))
            try await prescribe(
                "new", order("Meropenem", stat, for: "7", hoursAgo: 0, status: "stopped"))
            try await clinic.site.put(
                "Procedure", "p",
                subject("7") + #","status":"completed","encounter":{"reference":"Encounter/7"},"#
                    + #""code":{"coding":[{"system":"http://snomed.info/sct","code":"430193006"}]}"#
            )
            let stopped = try await round()
            #expect(stopped.shows("Meropenem", "Omitted: 1.") && !stopped.shows("Not reviewed"))

            try await clinic.site.put("Encounter", "7", stay(of: "7", status: "finished"))
            #expect(try await notices(clinic) == 1)
            let decision = ["decision-new": "No longer needed"]
            let path = "/care/patients/7/omitted"
            #expect(try await clinic.nurse.post(path, form: decision).status == 403)
            try await clinic.doctor.save(path, decision)
            #expect(try await notices(clinic) == 0)

            // Another system's order, in a stay without a recorded dose.
            try await admit("8", clinic)
            try await prescribe("fed", order("Metformin", q8h, for: "8", hoursAgo: 70))
            #expect(try await notices(clinic) == 1)
            try await clinic.site.put("Encounter", "8", stay(of: "8", status: "finished"))
            #expect(try await notices(clinic) == 1)
            try await clinic.doctor.save("/care/patients/8/omitted", ["decision-fed": "On paper"])
            #expect(try await notices(clinic) == 0)

            // A hospital that records its doses elsewhere.
            let patients = (0..<31).map { "h\($0)" }
            try await clinic.putAll(
                patients.flatMap { id -> [(type: String, id: String, more: String)] in
                    let members = order("Metformin", q8h, for: id, hoursAgo: 72)
                    return [
                        ("Patient", id, ""), ("Encounter", id, stay(of: id)),
                        ("MedicationRequest", id, members),
                    ]
                })
            let inbox = try await clinic.doctor.get("/inbox")
            #expect(inbox.shows("Many inpatients") && !inbox.shows(Self.notice), "\(inbox.text)")
        }
    }

    @Test func theRoundShowsHoldsDecisionsAndWhatNobodyPrescribed() async throws {
        try await Clinic.with { clinic in
            func takes(_ name: String, _ status: String) async throws {
                try await clinic.site.put(
                    "MedicationStatement", name,
                    subject("1") + #","status":"\#(status)","#
                        + #""medicationCodeableConcept":{"text":"\#(name)"}"#)
            }
            func prescribe(_ name: String, _ dosage: String) async throws {
                try await clinic.site.put(
                    "MedicationRequest", name, order(name, dosage, for: "1", hoursAgo: 0))
            }
            func roundsShowing(_ words: String) async throws -> Int {
                let ward = try await clinic.nurse.get("/care/round")
                let own = try await clinic.nurse.get("/care/patients/1/round")
                return [ward, own].filter { $0.shows(words) }.count
            }
            try await admit("1", clinic)
            try await takes("Ramipril", "active")
            #expect(try await roundsShowing("Continued, not prescribed") == 0)
            try await clinic.site.put(
                "Procedure", "p",
                subject("1") + #","status":"completed","encounter":{"reference":"Encounter/1"},"#
                    + #""code":{"coding":[{"system":"http://snomed.info/sct","code":"430193006"}]}"#
            )
            #expect(try await roundsShowing("Continued, not prescribed") == 2)
            #expect(try await clinic.doctor.get("/care/stays/1").shows("Continued, not prescribed"))
            try await prescribe("Ramipril", text("5 mg po once a day"))
            #expect(try await roundsShowing("Continued, not prescribed") == 0)

            try await takes("Ramipril", "on-hold")
            #expect(try await roundsShowing("the same ingredient is on hold") == 2)
            let held = try await record("given", "Ramipril", "5 mg", for: "1", clinic)
            #expect(held.status != 204 && held.shows(#"name="confirmed""#), "\(held.text)")

            try await prescribe(
                "Ceftriaxone", #"{"text":"2 g iv stat","timing":{"repeat":{"count":1}}}"#)
            #expect(try await record("Withheld", "Ceftriaxone", for: "1", clinic).status == 204)
            #expect(try await roundsShowing(#"badge urgent">1 dose omitted"#) == 2)
            try await clinic.doctor.save(
                "/care/patients/1/omitted", ["decision-Ceftriaxone": "Oral instead"])
            #expect(try await clinic.nurse.get("/care/patients/1/round").shows("Oral instead"))
            let decided = try await record("given", "Ceftriaxone", "2 g", for: "1", clinic)
            #expect(decided.status != 204 && decided.shows("Oral instead"), "\(decided.text)")
        }
    }

    @Test func aDoctorIsToldWithoutATimeZoneOrABedAndLongAfterwards() async throws {
        try await Clinic.with { clinic in
            let atEight = #"{"text":"5 mg","timing":{"repeat":{"timeOfDay":["08:00:00"]}}}"#
            let daily = order("Amlodipine", atEight, for: "1", hoursAgo: 72)
            try await clinic.putAll([
                ("Patient", "1", ""),
                ("Encounter", "1", stay(of: "1").replacing("+00:00", with: "Z")),
                ("MedicationRequest", "daily", daily.replacing("+00:00", with: "Z")),
            ])
            #expect(try await clinic.doctor.get("/inbox").shows("has a time zone"))
            try await clinic.site.put(
                "Encounter", "1", stay(of: "1").replacing("+00:00", with: "+10:00"))
            #expect(try await !clinic.doctor.get("/inbox").shows("has a time zone"))
            #expect(try await notices(clinic) == 1)
            try await clinic.doctor.save("/care/patients/1/omitted", ["decision-daily": "Noted"])

            let stat = #"{"text":"2 g iv stat","timing":{"repeat":{"count":1}}}"#
            func visit(_ id: String, _ kind: String, _ status: String) async throws {
                try await clinic.site.put(
                    "Encounter", id, stay(of: id, status: status).replacing("IMP", with: kind))
            }
            let visits = [("2", "EMER"), ("3", "AMB")]
            for (id, kind) in visits {
                try await clinic.site.put("Patient", id)
                try await visit(id, kind, "in-progress")
                try await clinic.site.put(
                    "MedicationRequest", id, order("Ceftriaxone", stat, for: id, hoursAgo: 2))
            }
            #expect(try await notices(clinic) == 2)
            for (id, kind) in visits + [("1", "IMP")] { try await visit(id, kind, "finished") }
            try await clinic.network.pass(days: 40)
            #expect(try await notices(clinic) == 1)
            try await clinic.doctor.save("/care/patients/2/omitted", ["decision-2": "Recalled"])
            #expect(try await notices(clinic) == 0)
        }
    }

    @Test func theRoundKeepsItsTypingAndAsksAboutTwoDosesAtOnce() async throws {
        try await Clinic.with { clinic in
            func prescribe(_ id: String, _ dose: String) async throws {
                try await clinic.site.put(
                    "MedicationRequest", id,
                    order("Amlodipine", text("\(dose) po once a day"), for: "1", hoursAgo: 1))
            }
            let path = "/care/patients/1/round"
            try await admit("1", clinic)
            try await prescribe("a", "5 mg")
            try await prescribe("b", "2.5 mg")
            let page = try await clinic.nurse.get(path)
            var form = try OpenForm(path, in: page, of: clinic.nurse)
            form["order-a.outcome"] = "given"
            form["order-a.reason"] = "With breakfast"
            try await prescribe("a", "2.5 mg")
            let changed = try await form.send()
            #expect(changed.status == 409 && changed.shows("changed by"), "\(changed.text)")
            form = try form.returned(in: changed)
            #expect(form["order-a.reason"] == "With breakfast")
            form["order-b.outcome"] = "given"
            form["order-b.reason"] = "With breakfast"
            let both = try await form.send()
            #expect(both.shows("check that another is due"), "\(both.text)")
        }
    }

    @Test func dosesAreRememberedByIngredientAndComparedWithTheirStep() async throws {
        try await Clinic.with { clinic in
            func prescribe(
                _ id: String, _ medicine: String, _ dosage: String, for patient: String,
                hoursAgo: Int64 = 0, status: String = "active"
            ) async throws {
                try await clinic.site.put(
                    "MedicationRequest", id,
                    order(medicine, dosage, for: patient, hoursAgo: hoursAgo, status: status))
            }
            func give(_ id: String, _ dose: String, to patient: String, hoursAgo: Int64)
                async throws
            {
                let reply = try await record(
                    "given", id, dose, for: patient, hoursAgo: hoursAgo, isConfirmed: true, clinic)
                try #require(reply.status == 204, "\(reply.text)")
            }
            let weekly = text("10 mg po once a week")
            try await admit("1", clinic)
            try await prescribe("a", "Methotrexate 2.5 mg tablet", weekly, for: "1", hoursAgo: 48)
            try await give("a", "10 mg", to: "1", hoursAgo: 48)
            try await prescribe(
                "a", "Methotrexate 2.5 mg tablet", weekly, for: "1", hoursAgo: 48, status: "stopped"
            )
            try await prescribe("b", "Methotrexate 10 mg tablet", weekly, for: "1")
            let round = try await clinic.nurse.get("/care/round")
            #expect(round.shows("Due: 0. Late: 0. Omitted: 0.") && !round.shows("Not yet"))
            #expect(
                try await record("given", "b", "10 mg", for: "1", clinic).shows("another is due"))

            try await admit("2", clinic)
            let daily = text("3 mg po once a day")
            try await prescribe("am", "Warfarin 1 mg tablet", daily, for: "2", hoursAgo: 10)
            try await give("am", "3 mg", to: "2", hoursAgo: 10)
            try await prescribe("pm", "Warfarin 3 mg tablet", daily, for: "2")
            #expect(try await clinic.nurse.get("/care/round").shows("Due: 1."))
            #expect(
                try await !record("given", "pm", "3 mg", for: "2", clinic).shows("another is due"))

            try await admit("4", clinic)
            try await prescribe("k", "MK-3475 10 mg", weekly, for: "4", hoursAgo: 48)
            try await give("k", "10 mg", to: "4", hoursAgo: 48)
            try await prescribe(
                "k", "MK-3475 10 mg", weekly, for: "4", hoursAgo: 48, status: "stopped")
            for (id, name, isSame) in [("l", "MK-7684 10 mg", false), ("m", "MK3475 5 mg", true)] {
                try await prescribe(id, name, weekly, for: "4")
                let reply = try await record("given", id, "10 mg", for: "4", clinic)
                #expect(reply.shows("another is due") == isSame, "\(name)")
            }

            func step(_ number: Int, _ dose: String, _ bounds: String = "") -> String {
                #"{"sequence":\#(number),"doseAndRate":[{\#(dose)}],"timing":{"repeat":"#
                    + #"{"frequency":1,"period":1,"periodUnit":"d"\#(bounds)}}}"#
            }
            let loading = step(
                1, #""doseQuantity":{"value":600,"unit":"mg"}"#,
                #","boundsDuration":{"value":7,"unit":"d"}"#)
            let range = step(
                2,
                #""doseRange":{"low":{"value":100,"unit":"mg"},"high":{"value":200,"unit":"mg"}}"#)
            try await admit("3", clinic)
            try await prescribe("c", "Amiodarone", "\(loading),\(range)", for: "3", hoursAgo: 480)
            let high = try await record("given", "c", "600 mg", for: "3", clinic)
            #expect(high.shows("600 mg is not the prescribed 100"), "\(high.text)")
            #expect(
                try await record("given", "c", "1 tablet", for: "3", clinic).shows("not compared"))
            let within = try await record("given", "c", "150 mg", for: "3", clinic)
            #expect(!within.shows("is not the prescribed") && !within.shows("not compared"))
        }
    }
}
