import CairnKit
@testable import NodeTestSupport
import Testing

@Suite(.features) struct PreventionTests {
    @Test func aChildIsComparedWithWHOAndTheSchedule() async throws {
        try await Clinic.with { clinic in
            let doctor = clinic.doctor
            let chart = "/care/patients/boy/"
            try await clinic.site.put(
                "Patient", "boy", #","gender":"male","birthDate":"2020-01-01""#)
            // At 12 months, WHO's -3 SD is 6.9 kg, and its median 75.7 cm.
            for (code, value, unit) in [("29463-7", "6900", "g"), ("8302-2", "75.7", "cm")] {
                try await clinic.site.put(
                    "Observation", code,
                    #","status":"final","subject":{"reference":"Patient/boy"},"#
                        + #""effectiveDateTime":"2020-12-31","#
                        + #""code":{"coding":[{"code":"\#(code)"}]},"#
                        + #""valueQuantity":{"value":\#(value),"unit":"\#(unit)"}"#)
            }
            #expect(
                try await doctor.get(chart + "prevention").shows(
                    ">-3.0, low<", ">0.0<", "nothing was checked"))
            #expect(
                try await doctor.post("/care/vaccine-schedule", form: ["cvx03": "9, 15"]).status
                    == 422)
            try await doctor.save(
                "/care/vaccine-schedule",
                ["cvx03": "12 months, 4 years", "cvx122": "6 weeks, until 8 months"])
            for day in ["2020-07-01", "2021-01-05"] {
                try await doctor.save(chart + "vaccination", ["vaccine": "03", "given": day])
            }
            #expect(
                try await doctor.get(chart + "prevention").shows(
                    "1 of 2 · 2 recorded", "Due since 1 January 2024", "Past the age limit"))
        }
    }

    @Test func aRecallListsWhoLacksAValidRecentResult() async throws {
        try await Clinic.with { clinic in
            for (id, status, time) in [
                ("done", "final", moment()), ("old", "final", "2020"),
                ("void", "entered-in-error", moment()), ("dead", "final", "2020"),
            ] {
                let subject = #","subject":{"reference":"Patient/\#(id)"}"#
                try await clinic.site.put("Patient", id, #","deceasedBoolean":\#(id == "dead")"#)
                try await clinic.site.put(
                    "Condition", id, subject + #","code":{"text":"Type 2 diabetes"}"#)
                try await clinic.site.put(
                    "Observation", id,
                    subject + #","status":"\#(status)","effectiveDateTime":"\#(time)","#
                        + #""code":{"coding":[{"code":"4548-4"}]}"#)
            }
            var form = ["name": "Diabetes", "with": "diabetes", "without": "HbA1c", "months": "6"]
            #expect(
                try await clinic.nurse.get(clinic.nurse.save("/care/recalls", form)).shows(
                    "can read: 2", "/patients/old", "/patients/void"))
            form["with"] = "Condition?cod=E11"
            #expect(try await clinic.nurse.post("/care/recalls", form: form).status == 422)
        }
    }

    @Test func aChartDoesNotWaitForAManufacturer() async throws {
        try await TestNetwork.with(["Clinic", "Maker", "Hospital"]) { net in
            _ = try await (
                net[1].enrol(.supplyChainOfficer), net[2].enrol(.supplyChainOfficer, .nurse)
            )
            try await net[0].put(
                "Patient", "41", #","name":[{"family":"Reed"}],"birthDate":"1980-02-03""#)
            try await net.agree()
            for place in [1, 2] { try await net[place].stop() }
            let chart = try await net[0].administrator.get("/patients/41")
            #expect(chart.shows("Hospital did not answer") && !chart.shows("Maker"))
        }
    }
}
