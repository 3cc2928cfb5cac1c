import CairnKit
import Testing

@testable import NodeTestSupport

@Suite(.features) struct SuspensionTests {
    private static let limits = "/api/v1/access/limits"

    private func result(of patient: String) -> String {
        #","status":"final","code":{"text":"Pulse"},"subject":{"reference":"Patient/\#(patient)"}"#
    }

    private func lift(as officer: TestPerson) async throws -> Int {
        let id = try #require(await officer.get(Self.limits).json.at("suspensions.id"))
        return try await officer.send("POST", "/api/v1/access/suspensions/\(id)/lift").status
    }

    @Test func oneLookAtAStrangersChartIsReported() async throws {
        try await TestNetwork.with(["Clinic"]) { net in
            let site = net[0]
            try await site.put("Patient", "41")
            for id in 1...3 { try await site.put("Observation", "\(id)", result(of: "41")) }
            var named = [String]()
            for path in ["/fhir/Patient/41/$everything", "/patients/41"] {
                let nurse = try await site.enrol(.nurse)
                #expect(try await nurse.get(path).status == 200)
                named.append("\(nurse.id)")
            }
            #expect(try await site.enrol(.nurse).get("/fhir/Patient/41").status == 200)
            let refused = try await site.administrator.post(
                "/console/session", json: #"{"token":"guess"}"#, headers: ["origin": site.url])
            #expect(refused.status == 401)

            let report = try await site.enrol(.privacyOfficer).get("/api/v1/access/report").json
            let reads = report.items("reads")
            #expect(Set(reads.compactMap { $0.at("person") }) == Set(named))
            #expect(
                reads.allSatisfy { $0["records"]?.integer ?? 0 > 2 && $0.at("patients") == "1" })
            #expect(report.at("failedLogIns.method") == "link")
        }
    }

    @Test func listingStrangersSensitiveRecordsTellsTheOfficerOrElseTheAdministrator() async throws
    {
        try await TestNetwork.with(["Clinic"]) { net in
            let site = net[0]
            let nurse = try await site.enrol(.nurse)
            let doctor = try await site.enrol(.practitioner)
            for id in 1...3 {
                let subject = #","subject":{"reference":"Patient/\#(id)"}"#
                try await site.put("Patient", "\(id)")
                try await site.put("Condition", "\(id)", subject + #","code":{"text":"HIV"}"#)
                // A walk-in: the chart is open before the visit is recorded.
                #expect(try await doctor.get("/fhir/Condition/\(id)").status == 200)
                try await site.put(
                    "Encounter", "\(id)",
                    subject + #","status":"finished","class":{"code":"AMB"},"#
                        + #""period":{"start":"2020-01-01"},"participant":[{"individual":{"#
                        + #""identifier":{"system":"urn:cairn:person","value":"\#(doctor.id)"}}}]"#)
            }
            func told(_ person: TestPerson) async throws -> [String] {
                let reader = try #require(try site.node.access.listener(person.id, .hoperat))
                var notices: [Notice] = []
                for source in site.node.services.all((any RecordNoticeSource).self) {
                    notices += try await source.notices(for: reader, upTo: .max)
                }
                return
                    notices
                    .filter { $0.kind.rawValue == "wide-reading" }.map(\.about)
            }
            #expect(try await told(site.administrator) == [])
            for _ in 1...2 { #expect(try await nurse.find("Condition").count == 3) }
            #expect(try await told(site.administrator) == ["\(nurse.id)"])
            let officer = try await site.enrol(.privacyOfficer)
            #expect(try await told(officer) == ["\(nurse.id)"])
            #expect(try await told(site.administrator) == [])
            #expect(try await told(doctor) == [])
        }
    }

    @Test func aStrangerWhoCountsAlreadyCostsNoLookupsUntilARecordIsSensitive() async throws {
        try await TestNetwork.with(["Clinic"]) { net in
            let site = net[0]
            let nurse = try await site.enrol(.nurse)
            for id in 1...3 {
                let subject = #","subject":{"reference":"Patient/\#(id)"}"#
                try await site.put("Patient", "\(id)")
                try await site.put("Condition", "\(id)", subject + #","code":{"text":"HIV"}"#)
                try await site.put("Observation", "\(id)", result(of: "\(id)"))
            }
            for id in 4..<12 { try await site.put("Observation", "\(id)", result(of: "1")) }
            #expect(try await nurse.find("Observation").count == 11)

            // Background work is counted too, so the least of some tries is taken.
            func steps(_ read: () async throws -> Void) async throws -> Int {
                var least = Int.max
                for _ in 0..<10 {
                    let before = try site.node.workCounts()
                    try await read()
                    least = min(least, try (site.node.workCounts() - before).indexSteps)
                }
                return least
            }
            let reader = try #require(try site.node.access.listener(nurse.id, .treat))
            let search = try SearchQuery(type: "Observation", parameters: [("patient", "1")])
            // A read without evidence is the node's own, and is not watched.
            let caller = Caller(
                person: nurse.id, member: site.id, roles: [.nurse], tier: .ownKey, key: nil,
                evidence: .sha256([1]))
            let request = AccessRequest(caller, purpose: .treat, workstation: "test")
            let unaudited = try await steps { _ = try await reader.search(search) }
            let audited = try await steps {
                _ = try await reader.search(search)
                try await reader.trail.settle(request)
            }
            #expect(audited <= unaudited)

            #expect(try await nurse.find("Condition").count == 3)
            let officer = try #require(
                try site.node.access.listener(site.administrator.id, .hoperat))
            var notices: [Notice] = []
            for source in site.node.services.all((any RecordNoticeSource).self) {
                notices += try await source.notices(for: officer, upTo: .max)
            }
            #expect(notices.contains { $0.kind.rawValue == "wide-reading" })
        }
    }

    @Test func aPersonAndAnApplicationAreSuspendedPastTheLimit() async throws {
        try await TestNetwork.with(["Clinic"]) { net in
            let site = net[0]
            let officer = try await site.enrol(.privacyOfficer, .nurse)
            let nurse = try await site.enrol(.nurse)
            for id in 1...4 { try await site.put("Patient", "\(id)") }
            try await site.put(
                "Encounter", "e",
                #","status":"in-progress","class":{"code":"IMP"},"#
                    + #""subject":{"reference":"Patient/1"}"#)
            #expect(
                try await officer.post(Self.limits, json: #"{"personPatients":-1}"#).status == 400)
            try await officer.save("/access-limits", ["personPatients": "2"])
            func statuses(_ reader: TestPerson) async throws -> [Int] {
                var all = [Int]()
                for id in [1, 2, 3, 2, 4, 1] {
                    all.append(try await reader.get("/fhir/Patient/\(id)").status)
                }
                return all
            }
            #expect(try await statuses(nurse) == [200, 200, 200, 200, 200, 403])
            try await net.restart(site)
            #expect(try await nurse.get("/fhir/Patient/1").shows("suspended"))
            #expect(try await officer.get("/home").shows("1 suspension to review"))
            #expect(try await officer.get("/inbox").shows("was suspended", "/access-limits"))
            #expect(try await !nurse.get("/patients").shows("no patients"))
            try await net.pass(ms: 1_000)
            #expect(try await lift(as: officer) == 200)
            try await net.pass(ms: 1_000)
            #expect(try await nurse.get("/fhir/Patient/2").status == 200)

            _ = try await officer.post(Self.limits, json: #"{"applicationPatients":1}"#)
            let application = try await nurse.application("viewer", scope: "user/*.rs")
            #expect(try await statuses(application) == [200, 200, 403, 403, 403, 403])
            #expect(try await nurse.get("/fhir/Patient/2").status == 200)
            #expect(try await lift(as: officer) == 200)

            #expect(try await statuses(officer).last == 403)
            #expect(try await lift(as: officer) == 403)
            let opened = try await officer.byOwnKey.post(
                "/api/v1/emergencies", form: ["identifier": "Patient/2", "reason": "unconscious"])
            #expect(try await officer.get("/fhir/Patient/2").status == 200, "\(opened.text)")
            for (patient, status) in [("2", 201), ("3", 403)] {
                let json = #"{"resourceType":"Observation"\#(result(of: patient))}"#
                #expect(try await officer.post("/fhir/Observation", json: json).status == status)
            }
            for page in [
                "/care/patients/_/vitals", "/care/patients/_/round", "/care/patients/_/medicines",
            ] {
                #expect(try await officer.get(page.replacing("_", with: "2")).status == 200)
                #expect(try await officer.get(page.replacing("_", with: "3")).status == 404)
            }
        }
    }

    @Test func aShareIsSuspendedAndResumes() async throws {
        try await TestNetwork.with(["Clinic", "Hospital"]) { net in
            let officer = try await net[0].enrol(.privacyOfficer)
            try await net[0].put("Patient", "41")
            for id in 1...3 { try await net[0].put("Observation", "\(id)", result(of: "41")) }
            _ = try await officer.post(Self.limits, json: #"{"shareRecords":2}"#)
            _ = try await net[0].share(patient: "41", with: net[1])
            let reader = net[1].administrator
            try await reader.wait("/fhir/Observation", for: #""total":3"#)
            try await officer.wait(Self.limits, for: "Hospital")
            try await net.eventually("the copies are closed") {
                try await reader.find("Observation").isEmpty
            }
            _ = try await officer.post(Self.limits, json: #"{"shareRecords":0}"#)
            #expect(try await lift(as: officer) == 200)
            try await reader.wait("/fhir/Observation", for: #""total":3"#)
        }
    }
}
