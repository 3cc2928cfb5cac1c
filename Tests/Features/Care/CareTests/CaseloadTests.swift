import CairnKit
import TestSupport
import Testing

@testable import NodeTestSupport

/// A search across patients starts from the reader's own, and finds what single reads find.
@Suite(.features) struct CaseloadTests {
    /// More than a query would judge one by one.
    private static let patients = 20

    private func withDefaults(_ body: (TestNetwork) async throws -> Void) async throws {
        try await TestNetwork.$hasDefaultPolicy.withValue(true) {
            try await TestNetwork.with(
                ["Clinic"], configure: { $0.founding.kind = .practice }, body)
        }
    }

    private func subject(_ id: Int) -> String { #","subject":{"reference":"Patient/\#(id)"}"# }

    private func entry(_ type: String, _ id: String, _ more: String = "") -> String {
        #"{"resource":{"resourceType":"\#(type)","id":"\#(id)"\#(more)},"#
            + #""request":{"method":"PUT","url":"\#(type)/\#(id)"}}"#
    }

    private func write(_ entries: [String], as person: TestPerson) async throws {
        let all = entries.joined(separator: ",")
        let reply = try await person.post(
            "/fhir", json: #"{"resourceType":"Bundle","type":"transaction","entry":[\#(all)]}"#)
        try #require(reply.status == 200, "\(reply.text)")
    }

    private func charts(_ ids: Range<Int>) -> [String] {
        ids.flatMap { id in
            [
                entry("Patient", "\(id)", #","name":[{"family":"Reed"}]"#),
                entry("Condition", "\(id)", subject(id) + #","code":{"text":"Asthma"}"#),
            ]
        }
    }

    /// A visit in a bed of ward `a` or `b`, or on ward `c`, to which nobody is assigned.
    private func visit(of id: Int, at place: String, _ more: String) -> String {
        subject(id) + more + #","location":[{"location":{"reference":"Location/\#(place)"}}]"#
    }

    /// Wards, and for each person a role on one of them and a care team.
    private func organise(_ staff: [TestPerson], at site: TestMember) async throws {
        var entries = ["a", "b", "c"].flatMap { ward in
            [
                entry("Location", ward),
                entry("Location", "bed-\(ward)", #","partOf":{"reference":"Location/\#(ward)"}"#),
            ]
        }
        entries.append(entry("Organization", "unit"))
        entries.append(
            entry(
                "PractitionerRole", "nurses",
                #","code":[{"coding":[{"system":"urn:cairn:role","code":"nurse"}]}]"#))
        for (place, person) in staff.enumerated() {
            entries += [
                entry("Practitioner", "\(place)", person.identifier),
                entry(
                    "PractitionerRole", "\(place)",
                    #","practitioner":{"reference":"Practitioner/\#(place)"},"#
                        + #""location":[{"reference":"Location/\#(place % 2 == 0 ? "a" : "b")"}]"#),
                entry(
                    "CareTeam", "\(place)",
                    #","status":"active","#
                        + #""participant":[{"member":"#
                        + #"{"reference":"PractitionerRole/\#(place)"}}]"#),
            ]
        }
        try await write(entries + charts(0..<Self.patients), as: site.administrator)
    }

    private func reader(_ person: TestPerson) throws -> RecordReader {
        let node = person.member.node
        let request = AccessRequest(try person.caller, purpose: .treat, workstation: "test")
        return try node.access.reader(request, node.access.trail(), node.records)
    }

    /// The ids that a person may read, by a decision about each record or each within the bound.
    private func permitted(_ type: String, to person: TestPerson, isBounded: Bool) throws
        -> [String]
    {
        let reader = try reader(person)
        var query = IndexQuery(type: type, limit: .max)
        if isBounded, let listing = try reader.scope.bound?(query) {
            // A listing that may stop early says so if it did.
            let brief = try listing(3)
            let reach = try brief?.isComplete == true ? brief : listing(.max)
            if let reach { query.clauses = [reach.clause] }
        }
        return try reader.records.index.rows(query, in: .whole).filter(reader.mayRead)
            .map(\.row.fhirID)
    }

    /// The ids that a search finds, how many rows it judges, and whether it needs the bound.
    private func search(
        _ type: String, as person: TestPerson, limit: Int = .max
    ) throws -> (ids: [String], judged: Int, isBounded: Bool) {
        let node = person.member.node
        let own = try reader(person).scope
        let counter = Counter()
        var scope = IndexScope { row in
            counter.judged.withLock { $0 += 1 }
            return try own.admits(row)
        }
        scope.bound = { query in
            guard let listing = try own.bound?(query) else { return nil }
            let noting: IndexScope.Listing = { patientsMax in
                counter.isBounded.withLock { $0 = true }
                return try listing(patientsMax)
            }
            return noting
        }
        let found = try node.records.index.rows(IndexQuery(type: type, limit: limit), in: scope)
        return (
            found.map(\.row.fhirID), counter.judged.withLock { $0 },
            counter.isBounded.withLock { $0 }
        )
    }

    private final class Counter: Sendable {
        let judged = Mutex(0)
        let isBounded = Mutex(false)
    }

    /// A record that may tie somebody to a patient.
    private func tie(
        to id: Int, _ staff: [TestPerson], now: String, _ random: inout SeededGenerator
    ) -> (type: String, elements: String) {
        func any(_ texts: String...) -> String {
            texts[Int.random(in: texts.indices, using: &random)]
        }
        let place = Int.random(in: staff.indices, using: &random)
        let named = any(
            #"{"identifier":{"system":"urn:cairn:person","value":"\#(staff[place].id)"}}"#,
            #"{"reference":"Practitioner/\#(place)"}"#,
            #"{"reference":"PractitionerRole/\#(place)"}"#,
            #"{"reference":"PractitionerRole/nurses"}"#)
        let who = any(
            named, named, #"{"reference":"CareTeam/\#(place)"}"#,
            #"{"reference":"Organization/unit"}"#)
        let order = subject(id) + #","status":"\#(any("active", "completed"))","intent":"order""#
        switch Int.random(in: 0..<8, using: &random) {
        case 0: return ("Patient", #","generalPractitioner":[\#(named)]"#)
        case 1:
            let category = any("", #","category":[{"coding":[{"code":"LAB"}]}]"#)
            return ("ServiceRequest", order + category + any("", #","performer":[\#(who)]"#))
        case 2:
            let medicine = #","medicationCodeableConcept":{"text":"Amoxicillin"}"#
            return ("MedicationRequest", order + medicine + any("", #","performer":\#(who)"#))
        case 3:
            let role = #"{"role":[{"coding":[{"system":"urn:cairn:role","code":"nurse"}]}]}"#
            let member = any(role, #"{"member":\#(who)}"#)
            return ("CareTeam", subject(id) + #","status":"active","participant":[\#(member)]"#)
        default:
            let period = any(
                "", #","period":{"start":"\#(now)"}"#,
                #","period":{"start":"\#(now)","end":"\#(now)"}"#)
            let state =
                #","status":"\#(any("in-progress", "finished"))","#
                + #""class":{"code":"\#(any("IMP", "AMB"))"}"#
            let participant = any(
                "", #","participant":[{"individual":\#(named)}]"#,
                #","participant":[{"individual":{"display":"A locum"}}]"#)
            let bed = any("bed-a", "bed-b", "bed-c", "a")
            return ("Encounter", visit(of: id, at: bed, state + period + participant))
        }
    }

    @Test func aBoundedSearchFindsWhatTheAccessDecisionPermits() async throws {
        var random = SeededGenerator(announcing: #function)
        try await withDefaults { net in
            let site = net[0]
            var staff: [TestPerson] = []
            let limited = [Role.pharmacist, .laboratoryTechnician, .registrationClerk]
            for role in [Role.nurse, .nurse, .practitioner] + limited {
                staff.append(try await site.enrol(role))
            }
            try await organise(staff, at: site)
            let patient = try await site.enrolPatient("consenting")
            try await patient.consent(about: "consenting", toAll: site)
            for step in 0..<(Soak.isOn ? 400 : 24) {
                let id = Int.random(in: 0..<Self.patients, using: &random)
                let clinician = staff[Int.random(in: 0..<3, using: &random)]
                switch Int.random(in: 0..<10, using: &random) {
                case 0: try await net.pass(days: Bool.random(using: &random) ? 2 : 20)
                case 1:
                    let opening = #"{"patient":"\#(id)","reason":"cover"}"#
                    let reply = try await clinician.post("/api/v1/chart-openings", json: opening)
                    #expect(reply.status == 200)
                case 2:
                    let own = #"{"resourceType":"Condition"\#(subject(id))}"#
                    #expect(try await clinician.post("/fhir/Condition", json: own).status == 201)
                default:
                    let now = Instant.format(Int64(net.nowMs))
                    let (type, elements) = tie(to: id, staff, now: now, &random)
                    try await site.put(type, type == "Patient" ? "\(id)" : "t\(step)", elements)
                }
                for person in staff + [site.administrator] {
                    for type in ["Patient", "Condition"] {
                        let all = try permitted(type, to: person, isBounded: false)
                        let bounded = try permitted(type, to: person, isBounded: true)
                        #expect(bounded == all, "step \(step), \(type)")
                        #expect(try search(type, as: person).ids == all, "step \(step), \(type)")
                    }
                }
            }
        }
    }

    /// A long chart's ordinary records are counted without being read.
    @Test func aTotalCountsWhatMayBeReadAndEndsAtManyPatients() async throws {
        var random = SeededGenerator(announcing: #function)
        try await withDefaults { net in
            let site = net[0]
            let nurse = try await site.enrol(.nurse)
            let clerk = try await site.enrol(.registrationClerk)
            try await organise([nurse], at: site)
            let stay = #","status":"in-progress","class":{"code":"IMP"}"#
            try await site.put("Encounter", "stay", visit(of: 0, at: "c", stay))
            let label =
                #","meta":{"security":[{"code":"PSY","#
                + #""system":"http://terminology.hl7.org/CodeSystem/v3-ActCode"}]}"#
            let results = (0..<150).map { number in
                let patient = Int.random(in: 0..<8, using: &random) == 0 ? 1 : 0
                let isLabelled = number == 149 || Int.random(in: 0..<8, using: &random) == 0
                let result = #","status":"final","code":{"text":"Pulse"}"#
                return entry(
                    "Observation", "\(number)",
                    subject(patient) + result + (isLabelled ? label : ""))
            }
            try await write(results, as: site.administrator)
            let visible = try permitted("Observation", to: nurse, isBounded: false)
            #expect(visible.count > 64 && !visible.contains("149"))
            for query in ["_count=1", "patient=0&_count=1", "patient=0,1&_summary=count"] {
                let page = try await nurse.get("/fhir/Observation?\(query)").json
                #expect(page["total"]?.numberText == "\(visible.count)", "\(query)")
            }

            func total(_ query: String, as person: TestPerson) async throws -> String? {
                try await person.get("/fhir/Patient?\(query)").json["total"]?.numberText
            }
            try await write((20..<200).map { entry("Patient", "\($0)") }, as: site.administrator)
            #expect(try await total("_count=1", as: clerk) == "200")
            try await site.put("Patient", "200")
            #expect(try await total("_count=1", as: clerk) == nil)
            #expect(try await total("_count=1&_total=accurate", as: clerk) == "201")
            #expect(try await total("_count=1", as: nurse) == "1")
        }
    }

    @Test func theQueueCostsTheSameWithMorePatientsInCare() async throws {
        try await withDefaults { net in
            let site = net[0]
            let staff = [try await site.enrol(.nurse), try await site.enrol(.nurse)]
            try await organise(staff, at: site)
            let now = Instant.format(Int64(net.nowMs))
            func encounter(_ id: Int, _ status: String, _ kind: String, nurse: Int) -> String {
                let end = status == "finished" ? #","end":"\#(now)""# : ""
                let state =
                    #","status":"\#(status)","class":{"code":"\#(kind)"},"#
                    + #""period":{"start":"\#(now)"\#(end)},"#
                    + #""participant":[{"individual":{"reference":"Practitioner/\#(nurse)"}}]"#
                let bed = nurse == 0 ? "bed-a" : "bed-b"
                return entry("Encounter", "\(id)", visit(of: id, at: bed, state))
            }
            func steps() async throws -> Int {
                let before = try site.node.workCounts()
                let page = try await staff[0].get("/care/queue")
                let steps = try (site.node.workCounts() - before).indexSteps
                #expect(page.shows("Reed") && page.shows("Some open visits are not listed."))
                return steps
            }
            let waiting = [0, 1].map { encounter($0, "arrived", "AMB", nurse: $0) }
            let stays = (2..<Self.patients).map { encounter($0, "in-progress", "IMP", nurse: 1) }
            try await write(waiting + stays, as: site.administrator)
            let small = try await min(steps(), steps())
            let seen = (20..<120).map { encounter($0, "finished", "AMB", nurse: 0) }
            try await write(charts(20..<120) + seen, as: site.administrator)
            // Background work is counted too, and ends.
            var large = try await steps()
            for _ in 0..<40 where large > 2 * small { large = try await steps() }
            #expect(large <= 2 * small)
        }
    }

    @Test func otherPatientsCostANurseNothingAndHerListsSaySo() async throws {
        try await withDefaults { net in
            let site = net[0]
            let staff = [try await site.enrol(.nurse), try await site.enrol(.nurse)]
            let nurse = staff[0]
            try await organise(staff, at: site)
            let stay =
                #","status":"in-progress","class":{"code":"IMP"},"#
                + #""participant":[{"individual":{"reference":"Practitioner/1"}}]"#
            try await site.put("Encounter", "own", visit(of: 0, at: "bed-a", stay))
            try await site.put("Encounter", "unassigned", visit(of: 1, at: "bed-c", stay))
            for more in [20..<22, 22..<120] {
                let stays = more.map {
                    entry("Encounter", "\($0)", visit(of: $0, at: "bed-b", stay))
                }
                try await write(charts(more) + stays, as: site.administrator)
                for type in ["Patient", "Condition"] {
                    let found = try search(type, as: nurse)
                    #expect(Set(found.ids) == ["0", "1"] && found.judged <= 22, "\(found)")
                }
                // A page that the first candidates fill does not list the caller's patients.
                #expect(try !search("Patient", as: site.administrator, limit: 10).isBounded)
            }

            let notice = "only the patients whom you treat"
            for query in ["Condition", "Condition?code=absent", "Patient?identifier=absent"] {
                let last = try await nurse.get("/fhir/\(query)").json.items("entry").last
                #expect(last?.at("search.mode") == "outcome", "\(query)")
                #expect(last?.at("resource.issue.diagnostics")?.contains(notice) == true)
            }
            for query in ["Condition?patient=0", "Location"] {
                #expect(try await !nurse.get("/fhir/\(query)").shows(notice))
            }
            #expect(try await nurse.get("/patients").shows("Only the patients whom you treat"))

            // She is on duty for this patient, although nothing names her or her ward.
            for _ in 0..<3 { #expect(try await nurse.get("/fhir/Condition/1").status == 200) }
            _ = try await nurse.post(
                "/api/v1/chart-openings", json: #"{"patient":"2","reason":"cover"}"#)
            let report = try await site.administrator.get("/api/v1/access/report").json
            #expect(report.items("reads").allSatisfy { $0.at("patient") != "Patient/1" })
            #expect(report.at("openings.patientName") == "Reed")

            try await site.administrator.setPolicy(treatingOnly: false)
            #expect(try await !nurse.get("/fhir/Condition").shows(notice))
        }
    }
}
