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
            try await doctor.confirm(
                chart + "vaccination", ["vaccine": "03", "given": "2020-07-01"], "Too young")
            try await doctor.save(chart + "vaccination", ["vaccine": "03", "given": "2021-01-05"])
            #expect(
                try await doctor.get(chart + "prevention").shows(
                    "1 of 2 · 2 recorded", "Overdue: due 1 January 2024", "Past the age limit"))
        }
    }

    @Test func aCombinationCountsForItsPartsAtTheirIntervals() async throws {
        try await Clinic.with { clinic in
            let doctor = clinic.doctor
            let chart = "/care/patients/girl/"
            func day(_ weeks: Int64) -> String {
                String(moment(inMinutes: (weeks - 52) * 7 * 1_440).prefix(10))
            }
            try await clinic.site.put(
                "Patient", "girl", #","gender":"female","birthDate":"\#(day(0))""#)
            let starter = try await doctor.get("/care/vaccine-schedule?starter=who")
            let courses = try ["cvx107", "cvx45", "cvx17", "cvx05"].map {
                ($0, try starter.value($0))
            }
            try await doctor.save("/care/vaccine-schedule", fields: courses)
            for weeks: Int64 in [6, 10] {
                try await doctor.save(
                    chart + "vaccination", ["vaccine": "198", "given": day(weeks)])
            }
            try await doctor.confirm(
                chart + "vaccination", ["vaccine": "198", "given": day(11)], "Too soon")
            try await doctor.save(chart + "vaccination", ["vaccine": "198", "given": day(15)])
            let card = try await doctor.page(chart + "prevention")
            #expect(card.matches(of: /3 of 3/).count == 3)
            #expect(try await doctor.get("/patients/girl").shows("can read: Measles."))
            #expect(try await !clinic.clerk.get("/patients/girl").shows("Measles"))

            for (weeks, kg) in [(26 as Int64, "7.3"), (51, "7.4")] {
                let signs = ["weight": kg, "head": "44", "time": day(weeks) + "T09:00:00+00:00"]
                try await clinic.nurse.save(chart + "vitals", signs)
            }
            let slip = ["head": "440", "time": moment()]
            #expect(try await clinic.nurse.post(chart + "vitals", form: slip).status == 422)
            #expect(try await doctor.get(chart + "prevention").shows("Head circumference for age"))
            #expect(try await doctor.get("/patients/girl").shows("Possible faltering growth"))
        }
    }

    @Test func aHighScoreStandsAtTheTopOfTheChart() async throws {
        try await Clinic.with { clinic in
            #expect(try await !clinic.doctor.get("/patients/41").shows("chart-alert"))
            try await clinic.nurse.save(
                "/care/patients/41/vitals", ["systolic": "70", "diastolic": "40", "time": moment()])
            #expect(try await clinic.doctor.get("/patients/41").shows("chart-alert", "NEWS2 3"))
        }
    }

    @Test func aRecallMatchesCodesAndSetsOtherPatientsApart() async throws {
        try await Clinic.with { clinic in
            let icd = #""system":"http://hl7.org/fhir/sid/icd-10""#
            for (id, code) in [
                ("coded", #""coding":[{\#(icd),"code":"E11.9"}],"text":"T2DM""#),
                ("water", #""coding":[{\#(icd),"code":"E23.2"}],"text":"Diabetes insipidus""#),
                ("worded", #""text":"Diabetes, diet only""#),
            ] {
                try await clinic.site.put("Patient", id)
                try await clinic.site.put(
                    "Condition", id, #","subject":{"reference":"Patient/\#(id)"},"code":{\#(code)}"#
                )
            }
            let list = try await clinic.nurse.save(
                "/care/recalls",
                ["name": "Diabetes", "with": "diabetes", "without": "HbA1c", "months": "6"])
            let page = try await clinic.nurse.get(list)
            #expect(page.shows("can read: 1", "/patients/coded", "May belong", "/patients/worded"))
            #expect(page.shows("another code: 1") && !page.shows("/patients/water"))
            #expect(try await clinic.nurse.get(list + "?others=1").shows("/patients/water"))
        }
    }

    @Test func aRecallListsWhoLacksAValidRecentResult() async throws {
        try await Clinic.with { clinic in
            for (id, status, time) in [
                ("done", "final", moment()), ("old", "final", "2020"),
                ("void", "entered-in-error", moment()), ("dead", "final", "2020"),
                ("ifcc", "final", moment()),
            ] {
                let subject = #","subject":{"reference":"Patient/\#(id)"}"#
                try await clinic.site.put("Patient", id, #","deceasedBoolean":\#(id == "dead")"#)
                try await clinic.site.put(
                    "Condition", id,
                    subject + #","code":{"coding":[{"code":"E11.9"}],"text":"Type 2 diabetes"}"#)
                try await clinic.site.put(
                    "Observation", id,
                    subject + #","status":"\#(status)","effectiveDateTime":"\#(time)","#
                        + #""code":{"coding":[{"code":"\#(id == "ifcc" ? "59261-8" : "4548-4")"}]}"#
                )
            }
            var form = ["name": "Diabetes", "with": "diabetes", "without": "HbA1c", "months": "6"]
            #expect(
                try await clinic.nurse.get(clinic.nurse.save("/care/recalls", form)).shows(
                    "can read: 2", "/patients/old", "/patients/void"))
            form["with"] = "Condition?cod=E11"
            #expect(try await clinic.nurse.post("/care/recalls", form: form).status == 422)
        }
    }

    @Test func aRecallJudgesByTheIndexAsByTheRecords() async throws {
        try await Clinic.with { clinic in
            func put(_ type: String, _ id: String, _ elements: String) async throws {
                try await clinic.site.put(
                    type, id, #","subject":{"reference":"Patient/\#(id)"},"# + elements)
            }
            func coded(_ name: String, _ code: String) -> String {
                #""\#(name)":{"coding":[{"code":"\#(code)"}]}"#
            }
            func status(_ name: String, _ system: String, _ code: String) -> String {
                let url = "http://terminology.hl7.org/CodeSystem/condition-" + system
                return #","\#(name)":{"coding":[{"system":"\#(url)","code":"\#(code)"}]}"#
            }
            let diabetes = coded("code", "E119")
            let conditions = [
                "active": diabetes + status("clinicalStatus", "clinical", "active"),
                "resolved": diabetes + status("clinicalStatus", "clinical", "resolved"),
                "refuted": diabetes + status("verificationStatus", "ver-status", "refuted"),
                "ended": diabetes + #","abatementDateTime":"2020""#,
                "outgrown": diabetes + #","abatementAge":{"value":20,"unit":"a"}"#,
                "over": diabetes + #","abatementString":"After the birth""#,
                "ending": diabetes + #","abatementDateTime":"2090""#,
                "foreign":
                    #""code":{"coding":[{"system":"http://read.info/readv2","code":"E11"}]}"#,
                "tested": diabetes, "spoilt": diabetes, "duplicate": diabetes,
            ]
            for (id, elements) in conditions {
                try await clinic.site.put("Patient", id)
                try await put("Condition", id, elements)
            }
            let test =
                #""status":"final","effectiveDateTime":"\#(moment())","#
                + coded("code", "4548-4")
            try await put("Observation", "tested", test)
            try await put("Observation", "spoilt", test + #","dataAbsentReason":{"text":"Clot"}"#)
            try await clinic.site.put(
                "Patient", "duplicate",
                #","link":[{"type":"replaced-by","other":{"reference":"Patient/41"}}]"#)
            let list = try await clinic.nurse.save(
                "/care/recalls",
                ["name": "Diabetes", "with": "diabetes", "without": "HbA1c", "months": "6"])
            let page = try await clinic.nurse.wait(list, for: "can read: 4")
            let listed = page.text.matches(of: /href="\/patients\/(\w+)"/).map { String($0.1) }
            #expect(Set(listed) == ["active", "ending", "spoilt", "41"])
            try await put("Observation", "41", test)
            #expect(try await clinic.nurse.get(list).shows("can read: 3"))
        }
    }

    @Test func aSearchThatMayNamePatientsAuditsThoseWhomNoPageLists() async throws {
        try await Clinic.with { clinic in
            let ids = (0..<300).map { "p\($0)" }
            try await clinic.putAll(
                ids.map { ("Patient", $0, #","gender":"other","deceasedBoolean":\#($0 == "p0")"#) })
            let form = [
                "name": "All", "with": "Patient?gender=other", "without": "HbA1c", "months": "6",
            ]
            let list = try await clinic.nurse.save("/care/recalls", form)
            #expect(try await clinic.nurse.get(list).shows("1 to 100 of 299."))
            let access = clinic.site.node.access
            for id in ids {
                let found = try access.records.index.found(type: "Patient", fhirID: id)
                let subject = try #require(found?.data.subject)
                let events = try access.log.receipts(of: subject, newest: 9).receipts
                let readers = events.compactMap { Identifier($0.person) }
                #expect(readers.contains(clinic.nurse.id), "\(id)")
            }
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
