import Contracts
import FHIR
import LedgerCore
@testable import NodeTestSupport
import Testing

/// What later documents do to the entries of earlier ones.
@Suite(.features) struct HistoryTests {
    /// The record of one new patient.
    private final class Chart {
        let doctor: TestPerson
        private(set) var number = 0
        private(set) var patient = ""

        init(_ doctor: TestPerson) { self.doctor = doctor }

        func start(_ files: [String]) async throws {
            number += 1
            for file in files { try await load(file) }
        }

        func own(_ file: String) -> String {
            file.replacing("A-1", with: "A\(number)").replacing("P-1", with: "P\(number)")
                .replacing("19800214", with: "\(19_200_101 + number % 12 * 101 + number * 30_000)")
        }

        func load(_ file: String, expecting status: String = "stored") async throws {
            let reply = try await doctor.send(
                "POST", "/api/v1/imports", body: Array(own(file).utf8))
            try #require(try reply.json.at("items.status") == status, "\(reply.text)")
            patient = try reply.json.at("items.patient") ?? patient
        }

        func submit(_ number: Int, _ file: String, _ more: String = "") async throws {
            let urls = (1...3).map { "urn:uuid:00000000-0000-4000-8000-00000000000\($0)" }
            let about = #""status":"current","subject":{"reference":"Patient/\#(patient)"}"#
            let data = Base64.encode(Array(own(file).utf8))
            let members = [
                """
                \(about),"mode":"working","entry":[{"item":{"reference":"\(urls[1])"}}],
                "identifier":[{"use":"usual","value":"urn:oid:2.999.3.\(self.number).\(number)"}],
                "code":{"coding":[{"code":"submissionset",
                "system":"https://profiles.ihe.net/ITI/MHD/CodeSystem/MHDlistTypes"}]}
                """,
                """
                \(about),"content":[{"attachment":{"contentType":"text/xml","url":"\(urls[2])"}}],
                "masterIdentifier":{"value":"urn:oid:2.999.2.\(self.number).\(number)"}\(more)
                """, #""contentType":"text/xml","data":"\#(data)""#,
            ]
            let entries = ["List", "DocumentReference", "Binary"].enumerated().map { place, type in
                #"{"fullUrl":"\#(urls[place])","request":{"method":"POST","url":"\#(type)"},"#
                    + #""resource":{"resourceType":"\#(type)",\#(members[place])}}"#
            }.joined(separator: ",")
            let reply = try await doctor.post(
                "/fhir/mhd",
                json: #"{"resourceType":"Bundle","type":"transaction","entry":[\#(entries)]}"#)
            try #require(reply.status == 200, "\(reply.text)")
        }

        func correct(_ identifier: String, _ action: String, to right: String) async throws {
            let found = try await doctor.find(
                "DocumentReference?identifier=\(identifier)")
            let body = JSONObject([
                "action": action, "record": "DocumentReference/\(found.first?.at("id") ?? "")",
                "version": Int(found.first?.at("meta.versionId") ?? ""),
                "patient": action == "move" ? right : nil, "reason": "Mixed up",
            ])
            let reply = try await doctor.post(
                "/api/v1/corrections", json: String(decoding: body.bytes, as: UTF8.self))
            try #require(reply.status == 201, "\(reply.text)")
        }

        func expect(
            _ type: String, _ expected: String..., at place: SourceLocation = #_sourceLocation
        ) async throws {
            let states = try await doctor.find("\(type)?patient=\(patient)").map { resource in
                let name = ["valueInteger", "code.coding.code", "payor.display"].compactMap(
                    resource.at)
                let state = [
                    "status", "verificationStatus.coding.code", "clinicalStatus.coding.code",
                ].compactMap(resource.at)
                return (name.prefix(1) + state.prefix(1)).joined(separator: " ")
            }
            #expect(states.sorted() == expected, "patient \(number)", sourceLocation: place)
        }
    }

    private let replacing = """
        <relatedDocument typeCode="RPLC"><parentDocument><id root="1.2.5" extension="A-1-1"/>
        </parentDocument></relatedDocument>
        """

    private func result(_ value: Int, hour: Int) -> String {
        Sample.result(
            "<id root='1.2.6'/><value xsi:type='INT' value='\(value)'/>"
                + Sample.status("completed"),
            at: "202403010\(hour)00")
    }

    private func allergies(
        _ day: Int, by sender: String = "Lakeside", header: String = "", _ codes: String...
    ) -> String {
        Sample.summary(
            day, by: sender, header: header, ["48765-2": codes.map { Sample.allergy($0) }])
    }

    @Test func theRecordEndsTheSameInEitherOrder() async throws {
        try await TestNetwork.with(["North"]) { network in
            let chart = Chart(try await network[0].enrol(.practitioner))
            for isReversed in [false, true] {
                let start = { (files: [String]) in
                    try await chart.start(isReversed ? files.reversed() : files)
                }
                try await replacements(chart, start)
                try await lists(chart, start)
                try await summaries(chart, start)
                try await changingIDs(chart, start)
            }
            try await misfiling(chart, network)
            try await safeguards(chart)
            try await submissions(chart)
            try await names(chart)
            let device = try await chart.doctor.find("Device?patient=\(chart.patient)").first?.at(
                "id")
            try await network[0].erase(patient: chart.patient)
            #expect(
                try await chart.doctor.get("/fhir/Device/\(try #require(device))").status >= 404)
        }
    }

    private func replacements(_ chart: Chart, _ start: ([String]) async throws -> Void) async throws
    {
        let versions = [1, 2].map { "<setId root='1.2.7'/><versionNumber value='\($0)'/>" }
        for headers in [["", replacing], versions] {
            try await start([
                Sample.summary(
                    1, header: headers[0],
                    ["": [result(1, hour: 1), result(2, hour: 2), result(3, hour: 3)]]),
                Sample.summary(2, header: headers[1], ["": [result(2, hour: 2)]]),
                Sample.summary(3, by: "Hillside", ["": [result(3, hour: 3)]]),
            ])
            try await chart.expect("Observation", "1 entered-in-error", "2 final", "3 final")
            try await chart.expect("DocumentReference", "current", "current", "superseded")
        }
        let addendum = versions[1] + replacing.replacing("RPLC", with: "APND")
        try await start([
            allergies(1, header: versions[0], "a"), allergies(2, header: addendum, "b"),
        ])
        try await chart.expect("AllergyIntolerance", "a active", "b active")
    }

    private func lists(_ chart: Chart, _ start: ([String]) async throws -> Void) async throws {
        try await start([
            Sample.summary(
                1,
                [
                    "48765-2": ["a", "b", "c"].map { Sample.allergy($0) },
                    "48768-6": [Sample.policy("Ash")],
                    "11450-4": [Sample.act(3, Sample.problem("p"))],
                    "": [
                        Sample.act(3, Sample.problem("d")),
                        Sample.medicine(Sample.status("active")), result(1, hour: 1),
                        result(2, hour: 2),
                    ],
                ]),
            allergies(2, by: "Hillside", "c", "h"),
            Sample.summary(
                3,
                [
                    "48765-2": [Sample.allergy("b")], "48768-6": [Sample.policy("Birch")],
                    "11450-4": [Sample.act(3, Sample.problem("q"))],
                    "": [
                        Sample.medicine("<id root='1.2.8'/>" + Sample.status("aborted")),
                        result(3, hour: 2),
                    ],
                ]),
            // An empty section, and one that is mapped in part.
            Sample.summary(
                4, ["11450-4": [], "48765-2": [Sample.allergy("e"), Sample.allergy("")]]),
        ])
        try await chart.expect(
            "AllergyIntolerance", "a inactive", "b active", "c active", "e active", "h active")
        try await chart.expect("Condition", "d active", "p inactive", "q active")
        try await chart.expect("Coverage", "Ash cancelled", "Birch active")
        try await chart.expect("MedicationStatement", "entered-in-error", "stopped")
        try await chart.expect("Observation", "1 final", "2 entered-in-error", "3 final")
    }

    private func changingIDs(_ chart: Chart, _ start: ([String]) async throws -> Void) async throws
    {
        func summary(_ day: Int, _ results: String...) -> String {
            let parts = results.map { "<component>\($0)</component>" }.joined()
            let panel = Sample.statement(
                1, "<code code='p'/>" + Sample.status("completed") + parts, name: "organizer")
            return Sample.summary(day, ["": [panel.replacing("1.2.6", with: "1.2.6.\(day)")]])
        }
        try await start([
            summary(1, result(1, hour: 1)), summary(2, result(1, hour: 1), result(1, hour: 2)),
        ])
        try await chart.expect("Observation", "1 entered-in-error", "1 final", "1 final")
        try await chart.expect("DiagnosticReport", "p entered-in-error", "p final")
        try await chart.load(summary(3, result(2, hour: 2)), expecting: "queued")
    }

    private func summaries(_ chart: Chart, _ start: ([String]) async throws -> Void) async throws {
        func summary(_ day: Int, _ code: String, _ more: String = "") -> String {
            let condition = """
                {"fullUrl":"urn:uuid:c","resource":{"resourceType":"Condition",
                "subject":{"reference":"Patient/p"},"code":{"coding":[{"code":"\(code)"}]}}}
                """
            let members = """
                "section":[{"code":{"coding":[{"code":"11450-4"}]},
                "entry":[{"reference":"urn:uuid:c"}]}],\(more)
                "identifier":{"value":"\(day)"},"date":"2024-03-0\(day)"
                """
            return Sample.ips(condition).replacing(#""date":"2024-03-01""#, with: members)
        }
        let relation = #""relatesTo":[{"code":"replaces","targetIdentifier":{"value":"2"}}],"#
        try await start([
            summary(1, "a"), summary(2, "b"), summary(3, "c", relation),
            summary(4, "no-problem-info"),
            summary(5, "d", relation.replacing("replaces", with: "appends")),
        ])
        try await chart.expect(
            "Condition", "a inactive", "b entered-in-error", "c", "d", "no-problem-info")
    }

    private func misfiling(_ chart: Chart, _ network: TestNetwork) async throws {
        try await chart.start([allergies(1, "s")])
        let right = chart.patient
        func active(_ patient: String) async throws -> Set<String?> {
            let query = "AllergyIntolerance?patient=\(patient)&clinical-status=active"
            return Set(try await chart.doctor.find(query).map { $0.at("code.coding.code") })
        }
        for (action, header) in [("move", ""), ("move", replacing), ("error", replacing)] {
            try await chart.start([allergies(1, "a", "s"), allergies(2, header: header, "b", "s")])
            try await chart.correct("A\(chart.number)-2", action, to: right)
            try await network.eventually("the allergy is restored after \(action)") {
                try await active(chart.patient) == ["a", "s"]
            }
            let current = "DocumentReference?patient=\(chart.patient)&status=current"
            #expect(try await chart.doctor.find(current).count == 1)
        }
        for (action, files) in [
            ("move", [allergies(3, "b", "s")]), ("move", [allergies(3, "b")]),
            ("error", [allergies(3, "b")]), ("move", ["Letter", "Next letter"]),
        ] {
            try await chart.start([Sample.cda(result(1, hour: 1))])
            let oid = "urn:oid:2.999.2.\(chart.number)."
            func link(_ code: String, _ number: Int) -> String {
                #","relatesTo":[{"code":"\#(code)","#
                    + #""target":{"identifier":{"value":"\#(oid)\#(number)"}}}]"#
            }
            try await chart.submit(1, allergies(1, "a", "s"))
            try await chart.submit(9, allergies(2, "c"), link("appends", 1))
            for (number, file) in zip(2..., files) {
                try await chart.submit(number, file, link("replaces", number - 1))
            }
            #expect(try await active(chart.patient).isDisjoint(with: ["a", "c"]))
            for place in files.indices {
                try await chart.correct("\(oid)\(place + 2)", action, to: right)
            }
            try await network.eventually("patient \(chart.number) has the allergies again") {
                try await active(chart.patient) == ["a", "c", "s"]
            }
            let current = "DocumentReference?patient=\(chart.patient)&status=current"
            #expect(try await chart.doctor.find(current).count == 3)
        }
        #expect(try await active(right) == ["b", "s"])
        // One for each moved document whose "s" stayed behind.
        let items = try await chart.doctor.find("Task?patient=\(right)&status=on-hold")
        #expect(
            items.map { $0.at("statusReason.text")?.contains("may be missing") } == [
                true, true, true,
            ])
    }

    private func safeguards(_ chart: Chart) async throws {
        let type = "AllergyIntolerance"
        let restricted = "<confidentialityCode code='R'/>"
        try await chart.start([allergies(1, "a"), allergies(2, "b"), allergies(3, "a")])
        try await chart.expect(type, "a active", "b inactive")
        // Those who cannot read a restricted summary still see the allergy that it repeats.
        try await chart.load(allergies(4, header: restricted, "a"))
        try await chart.expect(type, "a active", "a active", "b inactive")

        try await chart.start([
            allergies(1, "a"), allergies(2, header: replacing + restricted, "b"),
        ])
        #expect(
            try await chart.doctor.find("\(type)?patient=\(chart.patient)&_security=R").count == 2)

        try await chart.start([allergies(1, "a")])
        try await chart.load(
            allergies(3, by: "Hillside", header: replacing, "h"), expecting: "queued")
        try await chart.load(
            Sample.cda(Sample.allergy("k"), Sample.allergy("x", Sample.status("gone"))),
            expecting: "queued")
        try await chart.expect(type, "a active", "h active", "k active")

        let unclear = [Sample.allergy("x", Sample.status("gone"))]
        try await chart.start([
            allergies(1, "a"), Sample.summary(2, header: restricted, ["": unclear]),
        ])
        // The queue gets a note, and not the restricted file.
        let items = try await chart.doctor.find("Task?patient=\(chart.patient)&status=on-hold")
        let files = items.flatMap { $0.items("input") }.compactMap {
            $0.at("valueAttachment.contentType")
        }
        #expect(files == ["text/plain"])

        let foreign = replacing.replacing("A-1", with: "A\(chart.number)")
        try await chart.start([])
        try await chart.load(allergies(2, header: foreign, "a"), expecting: "queued")
    }

    /// A list by MHD ends an imported one, until a plain text replaces it.
    private func submissions(_ chart: Chart) async throws {
        try await chart.start([allergies(1, "a")])
        try await chart.submit(1, allergies(2, "b"))
        try await chart.expect("AllergyIntolerance", "a inactive", "b active")
        let id = try await chart.doctor.find(
            "DocumentReference?identifier=urn:oid:2.999.2.\(chart.number).1"
        )
        .first?.at("id")
        let target = #"{"reference":"DocumentReference/\#(id ?? "")"}"#
        try await chart.submit(
            2, "Withdrawn", #","relatesTo":[{"code":"replaces","target":\#(target)}]"#)
        try await chart.expect("AllergyIntolerance", "a active", "b entered-in-error")
        let unclear = Sample.cda(Sample.allergy("x", Sample.status("gone")))
        for _ in 1...2 {
            try await chart.submit(3, unclear)
            let items = try await chart.doctor.find("Task?patient=\(chart.patient)&status=on-hold")
            #expect(items.map { $0.at("statusReason.text")?.contains("needs review") } == [true])
        }
        let waiting = "Task?patient=\(chart.patient)&status=on-hold"
        let item = try await chart.doctor.find(waiting).first?.at("id")?.suffix(32)
        try await chart.doctor.save("/intake/\(item ?? "")/discard", ["reason": "Done"])
        try await chart.submit(3, unclear)
        #expect(try await chart.doctor.find(waiting).isEmpty)
        let parent = try await chart.doctor.find(
            "DocumentReference?identifier=urn:oid:2.999.2.\(chart.number).3"
        )
        .first?.at("id")
        let link = #"{"reference":"DocumentReference/\#(parent ?? "")"}"#
        try await chart.submit(
            4, allergies(4, "c"), #","relatesTo":[{"code":"appends","target":\#(link)}]"#)
        try await chart.expect("AllergyIntolerance", "a active", "b entered-in-error", "c active")
    }

    private func names(_ chart: Chart) async throws {
        func named(_ entry: String, _ display: String) -> String {
            let text = "<originalText><reference value='#cell'/></originalText>"
            return entry.replacing(
                "code='x'/>", with: "code='x' displayName='\(display)'>\(text)</code>")
        }
        try await chart.start([
            Sample.cda(
                named(Sample.allergy("x"), "Amoxicillin"),
                Sample.implant("code='1' displayName='Insertion'"),
                named(Sample.medicine(Sample.status("active"), code: "code='x'"), "Warfarin"),
                text: "<td ID='cell'>Rash</td>")
        ])
        let page = try await chart.doctor.page("/patients/\(chart.patient)")
        #expect(page.contains("Amoxicillin (text: Rash)") && page.contains("Warfarin (text: Rash)"))
    }
}
