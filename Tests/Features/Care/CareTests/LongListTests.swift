import CairnKit
import TestSupport
import Testing

@testable import NodeTestSupport

extension Clinic {
    /// Requires that a page opens few versions. The node's workers count too, until they are idle.
    func requireOpens(atMost limit: Int, _ person: TestPerson, _ path: String) async throws {
        var opened = Int.max
        for _ in 0..<30 where opened > limit {
            let before = try site.node.workCounts()
            try #require(await person.get(path).status == 200)
            opened = (try site.node.workCounts() - before).openedVersions
        }
        #expect(opened <= limit, "\(path)")
    }
}

/// Long lists have pages and a total, and lose nobody.
@Suite(.features) struct LongListTests {
    @Test func aLongQueueStartsWithThoseWhoHaveWaitedLongest() async throws {
        try await Clinic.with { clinic in
            let count = 205
            try await register(count, with: "Encounter", clinic) { number in
                #""status":"arrived","class":{"code":"AMB"},"#
                    + #""period":{"start":"\#(moment(inMinutes: Int64(number) - 300))"}"#
            }
            var listed = [Int]()
            for page in 1...3 {
                let reply = try await clinic.nurse.get("/care/queue?page=\(page)")
                #expect(reply.shows("of \(count).") && !reply.shows("not listed"))
                listed += patients(in: reply)
            }
            #expect(listed == Array(0..<count))
            #expect(try await clinic.nurse.get("/care/queue?page=x").status == 400)
        }
    }

    @Test func aChartListsBillsInPagesWithTheUnpaidOnesFirst() async throws {
        try await Clinic.with { clinic in
            func invoice(_ id: String, _ status: String, year: Int) -> (String, String, String) {
                let elements = """
                    ,"subject":{"reference":"Patient/41"},"status":"\(status)",
                    "date":"\(year)-01-01","totalGross":{"value":40,"currency":"EUR"}
                    """
                return ("Invoice", id, elements)
            }
            try await clinic.putAll([invoice("b0", "issued", year: 2000)])
            try await clinic.putAll((1...22).map { invoice("b\($0)", "balanced", year: 2000 + $0) })
            var listed = [Int]()
            for query in ["", "?bills=2"] {
                let reply = try await clinic.doctor.get("/patients/41" + query)
                listed += reply.text.matches(of: /href="\/care\/invoices\/b(\d+)"/)
                    .compactMap { Int($0.1) }
                #expect(reply.shows("of 23.", "To pay: 40.00 EUR"))
            }
            #expect(listed == [0] + Array((1...22).reversed()))
        }
    }

    @Test func theCashDeskOpensOnlyItsPageAfterACleanStart() async throws {
        try await Clinic.with { clinic in
            let subject = #","subject":{"reference":"Patient/41"}"#
            let unpaid =
                subject + #","status":"issued","totalGross":{"value":2.5,"currency":"EUR"}"#
            let closed =
                subject + #","status":"finished","class":{"code":"AMB"},"#
                + #""period":{"start":"\#(moment(inMinutes: -9))"}"#
            try await clinic.putAll((0..<120).map { ("Invoice", "b\($0)", unpaid) })
            try await clinic.putAll((0..<110).map { ("Encounter", "v\($0)", closed) })
            func opened(showing totals: [String]) async throws -> Int {
                let before = try clinic.site.node.workCounts()
                let reply = try await clinic.clerk.get("/care/invoices")
                for total in totals { #expect(reply.shows(total), "\(total)") }
                return (try clinic.site.node.workCounts() - before).openedVersions
            }
            let totals = ["of 120.", "of 110.", "300.00 EUR"]
            _ = try await opened(showing: totals)
            try await clinic.network.restart(clinic.site)
            let first = try await opened(showing: totals)
            let second = try await opened(showing: totals)
            #expect(first < second + 60)

            // These changes meet lists that nobody has read since the start.
            try await clinic.network.restart(clinic.site)
            try await clinic.clerk.save("/care/invoices/b0", ["method": "Cash"])
            let billed =
                subject + #","status":"balanced","#
                + #""identifier":[{"system":"urn:cairn:invoiced-visit","value":"v0"}]"#
            try await clinic.putAll([("Invoice", "paid", billed)])
            _ = try await opened(showing: ["of 119.", "of 109.", "297.50 EUR", "Takings: 2.50 EUR"])
        }
    }

    @Test func aChartListsVisitsInPages() async throws {
        try await Clinic.with { clinic in
            let visits = (0...105).map { number -> (String, String, String) in
                let status = number == 0 ? "entered-in-error" : "finished"
                let elements = """
                    ,"subject":{"reference":"Patient/41"},"status":"\(status)",
                    "class":{"code":"AMB"},"period":{"start":"\(2020 - number)-01-01"}
                    """
                return ("Encounter", "v\(number)", elements)
            }
            try await clinic.putAll(visits)
            var listed = [Int]()
            for page in 1...6 {
                let reply = try await clinic.doctor.get("/patients/41?visits=\(page)")
                listed += reply.text.matches(of: /visits\/v(\d+)\/summary/).compactMap { Int($0.1) }
                #expect(reply.shows("of 105."))
            }
            #expect(listed == Array(1...105))
            try await clinic.requireOpens(atMost: 60, clinic.doctor, "/patients/41?visits=5")

            let part = "/patients/41/timeline?part=newest&count="
            let newest = try await clinic.doctor.get(part + "5")
            #expect(newest.shows(#""v1""#, #""hasOlder":true"#) && !newest.shows(#""v5""#))
            #expect(try await clinic.doctor.get(part + "0").status == 400)
        }
    }

    @Test func aSpanOfTheTimelineOpensNoOlderObservations() async throws {
        try await Clinic.with { clinic in
            let subject = #","subject":{"reference":"Patient/41"},"code":{"text":"Zinc"}"#
            func result(_ id: String, year: Int) -> (String, String, String) {
                let time = #","status":"final","effectiveDateTime":"\#(year)-01-01""#
                return ("Observation", id, subject + time)
            }
            try await clinic.putAll((0..<60).map { result("old\($0)", year: 2010) })
            try await clinic.putAll([result("recent", year: 2024)])
            try await clinic.putAll([
                ("Condition", "chronic", subject + #","onsetDateTime":"2005-01-01""#)
            ])
            let path = "/patients/41/timeline?since="
            let span = try await clinic.doctor.get(path + "1600000000000")
            #expect(span.shows(#""recent""#, #""chronic""#, #""hasOlder":true"#))
            #expect(!span.shows(#""old0""#))
            try await clinic.requireOpens(atMost: 20, clinic.doctor, path + "1600000000000")
            let all = try await clinic.doctor.get(path + "-1")
            #expect(all.shows(#""old0""#, #""hasOlder":false"#))
            for wrong in ["x", "0&part=newest"] {
                #expect(try await clinic.doctor.get(path + wrong).status == 400)
            }
        }
    }

    @Test func aLargeRecallListsEverybody() async throws {
        try await Clinic.with { clinic in
            let count = Soak.times(210, long: 6_010)
            try await register(count, with: "Condition", clinic) { _ in
                #""code":{"coding":[{"system":"http://hl7.org/fhir/sid/icd-10","code":"E11.9"}]}"#
            }
            // Those without a name come last.
            for (id, family) in [("p0", "Young"), ("p1", "Évora")] {
                try await clinic.site.put("Patient", id, #","name":[{"family":"\#(family)"}]"#)
            }
            let list = try await clinic.nurse.save(
                "/care/recalls",
                ["name": "Diabetes", "with": "diabetes", "without": "HbA1c", "months": "6"])
            var listed = [Int]()
            let last = count / 100 + 1
            for page in 1...last {
                let reply = try await clinic.nurse.get(list + "?page=\(page)")
                #expect(reply.shows("can read: \(count)"))
                listed += patients(in: reply)
            }
            #expect(listed.sorted() == Array(0..<count) && listed.prefix(2) == [1, 0])
            try await clinic.requireOpens(atMost: 40, clinic.nurse, list + "?page=\(last)")
        }
    }

    @Test func aPatientFindsEveryResultHoweverManyAreNewer() async throws {
        try await Clinic.with { clinic in
            func result(_ id: String, _ test: String, hoursAgo: Int, _ status: String = "final")
                -> (String, String, String)
            {
                let elements = """
                    ,"subject":{"reference":"Patient/41"},"status":"\(status)","valueInteger":3,
                    "code":{"text":"\(test)"},
                    "effectiveDateTime":"\(moment(inMinutes: Int64(-60 * hoursAgo)))"
                    """
                return ("Observation", id, elements)
            }
            func listed(_ path: String) async throws -> Set<String> {
                let page = try await clinic.patient.page(path)
                return Set(page.matches(of: /results\/Observation\/(\w+)"/).map { String($0.1) })
            }
            let all =
                (0..<210).map { result("n\($0)", "Copper", hoursAgo: $0 + 1) } + [
                    result("first", "Zinc", hoursAgo: 9_000), result("old", "Zinc", hoursAgo: 900),
                    result("future", "Zinc", hoursAgo: -900),
                    result("changed", "Copper", hoursAgo: 9_000, "corrected"),
                ]
            try await clinic.putAll(all)
            let path = "/patients/41/test-results"
            #expect(try await listed(path) == ["future", "n0", "old", "changed"])
            #expect(try await listed("/home").contains("changed"))
            let pages = try await [
                listed(path + "?page-history=1"), listed(path + "?page-history=2"),
            ]
            #expect(pages[0].symmetricDifference(pages[1]) == Set(all.map(\.1)))
            #expect(try await listed(path + "/Observation/n0?page-history=2").contains("n209"))
        }
    }

    @Test func aPharmacyReachesEveryDispenseToBill() async throws {
        try await Clinic.with { clinic in
            let pharmacist = try await clinic.site.enrol(.pharmacist)
            let dispense =
                #","status":"completed","subject":{"reference":"Patient/41"},"#
                + #""medicationCodeableConcept":{"text":"Ramipril"}"#
            try await clinic.putAll((0..<25).map { ("MedicationDispense", "d\($0)", dispense) })
            let pages = try await [
                pharmacist.page("/claims"), pharmacist.page("/claims?dispenses=2"),
            ]
            let listed = pages.joined().matches(of: /bill-dispense\/(\w+)/).map(\.1)
            #expect(listed.count == 25 && Set(listed).count == 25)
            #expect(pages[1].contains("21 to 25 of 25"))
        }
    }

    @Test func theOldestOfVeryManyVaccinationsIsListed() async throws {
        try await Clinic.with { clinic in
            func dose(_ id: String, _ vaccine: String, _ day: String) -> (String, String, String) {
                let elements = """
                    ,"patient":{"reference":"Patient/41"},"status":"completed",
                    "vaccineCode":{"text":"\(vaccine)"},"occurrenceDateTime":"\(day)"
                    """
                return ("Immunization", id, elements)
            }
            try await clinic.putAll([dose("first", "Smallpox", "2020-01-01")])
            for first in stride(from: 0, to: Soak.times(250, long: 1_000), by: 250) {
                try await clinic.putAll(
                    (first..<first + 250).map { dose("d\($0)", "Influenza", "2024-01-01") })
            }
            #expect(try await clinic.doctor.get("/care/patients/41/medicines").shows("Smallpox"))
        }
    }

    @Test func aPatientSeesEveryComingAppointment() async throws {
        try await Clinic.with { clinic in
            let appointments = (1...205).map { day -> (String, String, String) in
                let minutes = Int64(day) * 1_440
                let elements = """
                    ,"status":"booked","start":"\(moment(inMinutes: minutes))",
                    "end":"\(moment(inMinutes: minutes + 30))",
                    "participant":[{"actor":{"reference":"Patient/41"},"status":"accepted"}]
                    """
                return ("Appointment", "a\(day)", elements)
            }
            try await clinic.putAll(appointments)
            let page = try await clinic.patient.page("/patients/41/appointments")
            let listed = page.matches(of: /41#Appointment\/a(\d+)"/).compactMap { Int($0.1) }
            #expect(listed == Array(1...205))
        }
    }

    private func patients(in reply: TestReply) -> [Int] {
        reply.text.matches(of: /href="\/patients\/p(\d+)/).compactMap { Int($0.1) }
    }

    /// Creates numbered Patients, each with one record.
    private func register(
        _ count: Int, with type: String, _ clinic: Clinic, elements: (Int) -> String
    ) async throws {
        for first in stride(from: 0, to: count, by: 150) {
            let entries = (first..<min(count, first + 150)).map { number in
                """
                {"request":{"method":"PUT","url":"Patient/p\(number)"},"resource":{
                "resourceType":"Patient","id":"p\(number)"}},
                {"request":{"method":"POST","url":"\(type)"},"resource":{"resourceType":"\(type)",
                "subject":{"reference":"Patient/p\(number)"},\(elements(number))}}
                """
            }.joined(separator: ",")
            let reply = try await clinic.doctor.post(
                "/fhir",
                json: #"{"resourceType":"Bundle","type":"transaction","entry":[\#(entries)]}"#)
            try #require(reply.status == 200, "\(reply.text)")
        }
    }
}
