import CairnKit
import Testing

@testable import Care
@testable import NodeTestSupport

/// Records take their visit's time, in clinics whose day is not that of UTC.
@Suite(.features) struct VisitTimeTests {
    @Test func everyEntryIsDatedByItsVisitFarFromUTC() async throws {
        try await TestNetwork.with(["Clinic"]) { network in
            let site = network[0]
            let doctor = try await site.enrol(.practitioner, name: "Dr. Osei")
            let colleague = try await site.enrol(.practitioner, name: "Dr. Lund")
            for (zone, hours, clock) in [
                ("Pacific/Kiritimati", 14, "T08:00:00+14:00"),
                ("Pacific/Pago_Pago", -11, "T20:00:00-11:00"),
            ] {
                try await site.administrator.save(
                    "/setup/profile", ["zone": zone, "address": "1 Quay Street"])
                let desk = VisitDesk(
                    network: network, doctor: doctor, colleague: colleague, offsetHours: hours)
                let start = desk.day(daysAgo: 3) + clock
                try await desk.aPaperVisitDatesItsEntries(start)
                try await desk.aStayTakesThePresent(start)
                try await desk.aVisitLeftOpenAsks()
            }
        }
    }
}

private struct VisitDesk {
    let network: TestNetwork
    let doctor, colleague: TestPerson
    let offsetHours: Int

    private static let types = [
        "AllergyIntolerance", "CarePlan", "Condition", "DocumentReference", "Immunization",
        "MedicationRequest", "MedicationStatement", "Observation", "ServiceRequest",
    ]

    /// Something to enter in each form that takes its visit's time.
    private var samples: [String: [String: String]] {
        [
            "allergy": ["substance": "Latex"],
            "certificate": ["first": "2020-01-01", "last": "2020-01-02"],
            "document": ["title": "Scan", "file": "AAAA"],
            "medicine": ["medicine": "Simvastatin 40 mg tablet"],
            "note": ["type": "11506-3", "text": "Seen"],
            "opinion": ["to": "\(colleague.id)", "topic": "Knee", "question": "Operate?"],
            "plan": ["title": "Mobility", "activities": "Walk"],
            "problem": ["problem": "Gout", "certainty": "confirmed"],
            "referral": ["hospital": "Bay Hospital", "topic": "Knee", "question": "It locks."],
            "score": ["pain": "3"], "vaccination": ["product": "Tetanus"],
            "vitals": ["pulse": "70"],
        ]
    }

    func day(daysAgo: Int = 0) -> String {
        FHIRTime.date(Int64(network.nowMs) + Duration.hours(offsetHours - 24 * daysAgo).signedMs)
    }

    private var now: String {
        FHIRTime.dateTime(Int64(network.nowMs) / 1_000 * 1_000, offsetMinutes: offsetHours * 60)
    }

    func aPaperVisitDatesItsEntries(_ start: String) async throws {
        let dated = (EntryForm.all + [EntryForm.note]).filter(\.isDated).map(\.name)
        #expect(Set(dated) == Set(samples.keys))
        let (patient, visit) = try await open("paper", at: start)
        #expect(try await doctor.get("/patients/\(patient)").shows(#"value="\#(visit)" checked"#))
        #expect(try await doctor.get("/care/visits/\(visit)").shows(#"data-moment="\#(start)""#))
        try await enterEverything(patient, visit, ["close": "yes"])
        #expect(try await days(in: patient) == [String(start.prefix(10))])
        #expect(
            try await doctor.find("Encounter?patient=\(patient)").first?.at("period.end") == start)

        let late = ["substance": "Egg", "belongs": visit]
        let refused = try await doctor.post("/care/patients/\(patient)/allergy", form: late)
        #expect(refused.status == 422 && refused.shows("was closed or changed", "Egg"))
    }

    func aStayTakesThePresent(_ start: String) async throws {
        let (patient, _) = try await open("stay", kind: "IMP", at: start)
        #expect(try await !doctor.get("/patients/\(patient)").shows(#"name="belongs""#))
        let before = day()
        try await doctor.save("/care/patients/\(patient)/allergy", ["substance": "Latex"])
        let found = try await doctor.find("AllergyIntolerance?patient=\(patient)")
        let recorded = try #require(found.first?.at("recordedDate"))
        #expect([before, day()].contains(String(recorded.prefix(10))))
    }

    func aVisitLeftOpenAsks() async throws {
        let start = now
        let (then, visit) = try await open("then", at: start)
        let (today, other) = try await open("today", at: start)
        #expect(try await !doctor.get("/patients/\(then)").shows(#"name="belongs""#))
        try await network.pass(days: 3)

        for (path, values) in forms(then) + [consultation(visit)] {
            let asked = try await doctor.post(path, form: values)
            #expect(asked.status == 422 && asked.shows("Today, outside that visit"), "\(path)")
            for (name, value) in values where name != "file" {
                #expect(asked.shows(value), "\(path) keeps \(name)")
            }
        }
        try await enterEverything(then, visit, ["belongs": visit])
        #expect(try await days(in: then) == [String(start.prefix(10))])

        let before = day()
        try await enterEverything(today, other, ["belongs": "today"])
        #expect(try await days(in: today).isSubset(of: [before, day()]))
        #expect(try await doctor.find("Condition?encounter=Encounter/\(other)").isEmpty)
        #expect(try await doctor.find("ServiceRequest?encounter=Encounter/\(other)").isEmpty)
    }

    /// A new patient with an open visit.
    private func open(_ name: String, kind: String = "AMB", at start: String) async throws -> (
        patient: String, visit: String
    ) {
        let patient = "\(name)\(abs(offsetHours))"
        try await network[0].put("Patient", patient, #","birthDate":"1980-02-03""#)
        try await doctor.save(
            "/care/patients/\(patient)/visit",
            ["class": kind, "clinician": "\(doctor.id)", "time": start])
        try await doctor.wait("/care/patients/\(patient)/opinion", for: "Lund")
        return (patient, try await doctor.id(of: "Encounter?patient=\(patient)"))
    }

    private func forms(_ patient: String) -> [(path: String, values: [String: String])] {
        let order = ["test": "Creatinine", "priority": "routine", "performer": "\(network[0].id)"]
        let own: [(path: String, values: [String: String])] = samples.keys.sorted().map { name in
            ("/care/patients/\(patient)/\(name)", samples[name] ?? [:])
        }
        return own + [("/new-order/\(patient)", order)]
    }

    private func consultation(_ visit: String) -> (path: String, values: [String: String]) {
        let values = [
            "note": "Sore throat", "diagnosis0.problem": "Tonsillitis", "test0.test": "HbA1c",
            "medicine0.medication": "Amoxicillin 500 mg capsule",
            "medicine0.dosage": "500 mg po tid for 7 days",
        ]
        return ("/care/visits/\(visit)/consultation", values)
    }

    private func enterEverything(_ patient: String, _ visit: String, _ more: [String: String])
        async throws
    {
        for (path, values) in forms(patient) {
            try await doctor.save(path, values.merging(more) { $1 })
        }
        let (path, values) = consultation(visit)
        var typed = values.merging(more) { $1 }
        typed["form-key"] = "\(Identifier.random())"
        let review = try await doctor.post(path, form: typed)
        try await doctor.save(path, review.passingOn(typed))
    }

    /// The day of every date in a patient's entries, as it is written, except those of their
    /// versions, the ends of courses, and a prescription's validity, which the ledger reads in UTC.
    private func days(in patient: String) async throws -> Set<String> {
        var days = Set<String>()
        for type in Self.types {
            let text = try await doctor.page("/fhir/\(type)?patient=\(patient)")
                .replacing(/"validityPeriod":\s*\{[^}]*\}/, with: "")
            let dates = text.matches(of: /"(\w+)":\s*"([0-9]{4}-[0-9]{2}-[0-9]{2})[T"]/).filter {
                !["lastUpdated", "timestamp", "end"].contains(String($0.output.1))
            }
            #expect(!dates.isEmpty, "\(type)")
            days.formUnion(dates.map { String($0.output.2) })
        }
        return days
    }
}
