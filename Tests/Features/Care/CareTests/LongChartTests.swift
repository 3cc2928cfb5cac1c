import CairnKit
import TestSupport
import Testing

@testable import NodeTestSupport

extension Clinic {
    /// The work of one request. The node's workers count too, so it is asked until they are idle.
    func work(_ person: TestPerson, _ path: String) async throws -> WorkCounts {
        var counts = [WorkCounts]()
        repeat {
            let before = try site.node.workCounts()
            try #require(try await person.get(path).status == 200, "\(path)")
            counts.append(try site.node.workCounts() - before)
        } while counts.count < 30 && !counts.dropLast().contains(counts[counts.count - 1])
        return counts[counts.count - 1]
    }
}

/// A page about one patient costs what it shows, however long her chart is.
@Suite(.features) struct LongChartTests {
    /// Enough to fill the longest list, which is the patient's own 500 results.
    private static let shortLength = 720

    @Test func noPageWorksHarderForALongerChart() async throws {
        try await Clinic.with { clinic in
            try await prescribe(clinic)
            try await store(0..<Self.shortLength, clinic)
            let pages = pages(clinic)
            var short = [WorkCounts]()
            for (person, path) in pages { short.append(try await clinic.work(person, path)) }
            try await store(Self.shortLength..<Soak.times(2_160, long: 20_000), clinic)
            for ((person, path), before) in zip(pages, short) {
                let after = try await clinic.work(person, path)
                #expect(after.openedVersions <= before.openedVersions + 5, "\(path)")
                #expect(after.indexSteps <= before.indexSteps * 3 / 2 + 2_000, "\(path)")
            }
        }
    }

    /// `subject=41` may also mean a Group or a Device, so that search opens every match.
    @Test func theLatestResultsAreThoseOfTheWholeChart() async throws {
        for await item in Soak.cases(usual: 1, long: 50) {
            try await Clinic.with { clinic in
                var random = item.random
                try await send((0..<120).map { _ in Self.randomResult(&random) }, clinic)
                for criteria in ["", "&max=3", "&code=a,b", "&status=cancelled", "&date=lt2021"] {
                    let path = "Observation/$lastn?%=41" + criteria
                    var ids = [[String?]]()
                    for name in ["patient", "subject"] {
                        let found = try await clinic.doctor.find(path.replacing("%", with: name))
                        ids.append(found.map { $0.at("id") })
                    }
                    #expect(!ids[0].isEmpty && ids[0] == ids[1], "\(criteria)")
                }
            }
        }
    }

    private func pages(_ clinic: Clinic) -> [(TestPerson, String)] {
        let doctors = [
            "/patients/41", "/patients/41?write=note", "/patients/41/timeline?part=newest",
            "/fhir/Patient/41/$summary", "/fhir/Observation/$lastn?patient=41&max=3",
            "/care/patients/41/medicines", "/care/documents/letter", "/care/patients/41/opinion",
            "/fhir/Patient/41/$everything?_count=20", "/care/stays/stay", "/care/no-shows/booked",
            "/fhir/Observation?patient=41&_sort=-date&_count=10",
            "/fhir/Observation?patient=41&code=2823-3&_sort=-date&_count=1",
        ]
        let patients = [
            "/patients/41/summary", "/patients/41/test-results", "/patients/41/medicines",
            "/fhir/Patient/41/$summary", "/fhir/Practitioner/lab", "/fhir/Condition/_history",
            "/fhir/Observation?_sort=-_lastUpdated&_count=10",
        ]
        let clerks = [
            "/patients/41", "/patients/41/timeline", "/fhir/Patient/41/$summary",
            "/fhir/Observation?patient=41&_sort=-date", "/fhir/Observation?_count=10",
        ]
        return doctors.map { (clinic.doctor, $0) } + patients.map { (clinic.patient, $0) }
            + clerks.map { (clinic.clerk, $0) }
    }

    private func prescribe(_ clinic: Clinic) async throws {
        let subject = #","subject":{"reference":"Patient/41"}"#
        try await clinic.site.put("Practitioner", "lab")
        try await clinic.site.put(
            "DocumentReference", "letter",
            subject + #","status":"current","content":[{"attachment":{"title":"Letter"}}]"#)
        try await clinic.site.put(
            "Encounter", "stay",
            subject + #","status":"in-progress","class":{"code":"IMP"},"#
                + #""period":{"start":"\#(moment())"}"#)
        try await clinic.site.put(
            "Appointment", "booked",
            """
            ,"status":"booked","start":"2020-01-01T09:00:00Z","end":"2020-01-01T09:30:00Z",
            "participant":[{"actor":{"reference":"Patient/41"},"status":"accepted"}]
            """)
        for name in ["Metformin", "Ramipril", "Spironolactone", "Warfarin"] {
            try await clinic.site.put(
                "MedicationStatement", name,
                subject + #","status":"active","medicationCodeableConcept":{"text":"\#(name)"}"#)
        }
    }

    /// Normal results, of which a higher number is older.
    private func store(_ numbers: Range<Int>, _ clinic: Clinic) async throws {
        let laboratory = [("2823-3", 4, "mmol/L"), ("2951-2", 140, "mmol/L")]
        let vitals = [("8867-4", 70, "/min"), ("29463-7", 70, "kg")]
        let results = numbers.map { number in
            let isVital = number % 8 >= 6
            let (code, value, unit) = (isVital ? vitals : laboratory)[number % 2]
            let time = Instant.format(1_600_000_000_000 - Duration.hours(number).signedMs)
            return """
                "status":"final","effectiveDateTime":"\(time)",
                "category":[{"coding":[{"code":"\(isVital ? "vital-signs" : "laboratory")"}]}],
                "code":{"coding":[{"system":"http://loinc.org","code":"\(code)"}]},
                "performer":[{"reference":"Practitioner/lab"}],
                "valueQuantity":{"value":\(value),"unit":"\(unit)"}
                """
        }
        try await send(results, clinic)
    }

    /// Codes that overlap or are only text, and times that tie, are periods or are missing.
    private static func randomResult(_ random: inout SeededGenerator) -> String {
        func pick(_ values: String...) -> String { values.randomElement(using: &random) ?? "" }
        let code = pick(
            #""coding":[{"code":"a"}]"#, #""coding":[{"code":"b"}]"#, #""coding":[{"code":"c"}]"#,
            #""coding":[{"code":"b"},{"code":"c"}]"#, #""text":"Pulse""#, #""text":"pulse""#)
        let date = pick("2019", "2019-06", "2020-03-01", "2020-03-02", "2021-05-05T10:00:00Z")
        let time = pick(
            #""effectiveDateTime":"\#(date)","#, #""effectiveDateTime":"\#(date)","#,
            #""effectivePeriod":{"start":"\#(date)"},"#, #""effectivePeriod":{"end":"\#(date)"},"#,
            "")
        return time + #""code":{\#(code)},"status":"\#(pick("final", "amended", "cancelled"))""#
    }

    /// Creates Observations of the patient with these elements.
    private func send(_ results: [String], _ clinic: Clinic) async throws {
        for first in stride(from: 0, to: results.count, by: 360) {
            let entries = results[first...].prefix(360).map {
                """
                {"request":{"method":"POST","url":"Observation"},"resource":{
                "resourceType":"Observation","subject":{"reference":"Patient/41"},\($0)}}
                """
            }
            let bundle = """
                {"resourceType":"Bundle","type":"transaction",
                "entry":[\(entries.joined(separator: ","))]}
                """
            let reply = try await clinic.doctor.post("/fhir", json: bundle)
            try #require(reply.status == 200, "\(reply.text)")
        }
    }
}
