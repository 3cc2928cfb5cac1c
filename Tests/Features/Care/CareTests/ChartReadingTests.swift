import FHIR
import LedgerCore
import Testing

@testable import NodeTestSupport

/// What the banner, the vital signs and the table of results say.
@Suite(.features) struct ChartReadingTests {
    @Test func theChartSaysWhatIsKnownAndNoMore() async throws {
        try await TestNetwork.with(["Hospital"]) { network in
            let doctor = try await network[0].enrol(.practitioner)
            try await doctor.store(
                "Patient", "p",
                #""name":[{"text":"Ada <i>"}],"birthDate":"1950-01-01","deceasedDateTime":"2025-08-02""#
            )
            try await banner(doctor)
            try await vitals(doctor)
            try await table(doctor)
            try await fromFeeds(doctor)
            try await monitorAndProblem(doctor)
            #expect(try await doctor.get("/patients/p/timeline?part=x").status == 400)
        }
    }

    private func banner(_ doctor: TestPerson) async throws {
        func check(_ words: String..., without: String) async throws {
            for path in [
                "/patients/p", "/care/patients/p/vitals", "/corrections/Observation/w/amend",
            ] {
                try await doctor.expect(words, without: without, in: #"class="banner""#, at: path)
            }
        }
        try await doctor.measure("w", "29463-7", "2025-02-01", "71.5", "kg")
        try await doctor.measure("w2", "29463-7", "2020-02-01", "64", "kg")
        try await doctor.measure("w3", "29463-7", "2025-03-01", "17", "kg", "entered-in-error")
        try await check(
            "Ada &lt;i&gt;", "75 years", "Deceased 2 August 2025", "71.5 kg 1 February 2025",
            "Allergies Unknown", without: "No known")
        let none = try await doctor.post("/care/patients/p/allergy", form: ["substance": "None"])
        #expect(none.status == 422)
        let patient = #""patient":{"reference":"Patient/p"}"#
        try await doctor.store("AllergyIntolerance", "1", patient + #","code":{"text":"NKDA"}"#)
        try await check("Allergies NKDA", without: "Unknown")
        try await doctor.store("AllergyIntolerance", "2", patient + #","code":{"text":"Codeine"}"#)
        try await check("Codeine (statements differ)", without: "NKDA")
        // Another patient's id is the same as the record's.
        try await doctor.store("Patient", "w", #""name":[{"text":"Walter"}]"#)
        try await check("Ada", without: "Walter")
        #expect(try await !doctor.page("/patients?q=Ada").contains("banner"))
    }

    private func vitals(_ doctor: TestPerson) async throws {
        try await doctor.measure("p1", "8867-4", "2025-03-01", "190", "/min")
        try await doctor.measure("p2", "8867-4", "2205-03-01", "70", "/min")
        try await doctor.measure("p3", "8867-4", "2025-03-02", "72", "/min", "cancelled")
        try await doctor.measure("t1", "8310-5", "2025-03-02", "36.8", "Cel")
        try await doctor.measure("t2", "8331-1", "2025-03-01", "36.9", "furlongs")
        try await doctor.measure("t3", "8310-5", "2025-03-01", "39.5", "Cel")
        try await doctor.expect(
            ["190 /min Critical high", "36.8 °C Normal", "furlongs No range"], without: "39.5",
            in: #"id="vitals""#)
    }

    private func fromFeeds(_ doctor: TestPerson) async throws {
        try await doctor.measure("w4", "29463-7", "2025-04-01", "850", "kg")
        try await doctor.expect(["850 kg (impossible)"], without: "71.5", in: #"class="banner""#)
        let common = #""status":"final","subject":{"reference":"Patient/p"},"#
        try await doctor.store(
            "Observation", "ratio",
            common + """
                "code":{"coding":[{"system":"http://loinc.org","code":"55284-4"}]},
                "valueRatio":{"numerator":{"value":60,"unit":"mmHg"},"denominator":{"value":30}}
                """)
        try await doctor.expect(
            ["60/30 mmHg · Critical low"], without: "850", in: #"id="critical""#)
        #expect(try await doctor.get("/patients/p/timeline").text.contains(#"30",2]"#))
        try await doctor.store(
            "Observation", "index",
            common
                + #""code":{"text":"IgM"},"valueInteger":7,"interpretation":[{"text":"Positive"}]"#)
        try await doctor.expect(["7 Positive"], without: "777", in: #"id="result-table""#)
    }

    private func monitorAndProblem(_ doctor: TestPerson) async throws {
        let subject = #""subject":{"reference":"Patient/p"},"#
        let parts = [("minimum", 12), ("maximum", 28), ("sum", 660)].map {
            #"{"code":{"coding":[{"code":"\#($0)"}]},"valueQuantity":{"value":\#($1),"unit":"/min"}}"#
        }
        for (day, mean) in [(1, "17.77"), (2, "15.333")] {
            try await doctor.store(
                "Observation", "mean\(day)",
                subject + """
                    "status":"final","effectiveDateTime":"2025-05-0\(day)","device":{"display":"M"},
                    "code":{"coding":[{"system":"http://loinc.org","code":"9279-1"}]},
                    "method":{"coding":[{"code":"average"}]},
                    "valueQuantity":{"value":\(mean),"unit":"/min"},
                    "component":[\(parts.joined(separator: ","))]
                    """)
        }
        try await doctor.expect(
            ["15.3 /min High at times", "mean of 12–28"], without: "660", in: #"id="vitals""#)
        try await doctor.store(
            "Condition", "c",
            subject + """
                "code":{"text":"Gout"},"recordedDate":"2020-01-05",
                "verificationStatus":{"coding":[{"code":"provisional",
                "system":"http://terminology.hl7.org/CodeSystem/condition-ver-status"}]}
                """)
        let page = try await doctor.page("/patients/p")
        #expect(page.contains("provisional, recorded January 2020") && !page.contains("17.77"))
    }

    private func table(_ doctor: TestPerson) async throws {
        let cases: [(before: String, last: String, unit: String, status: String, row: String)] = [
            ("4.0", ">10", "U", "final", "↑ Higher &gt;10 4.0"),
            ("4", "<5", "U", "final", "Not comparable &lt;5 4"),
            ("<5", "<5", "U", "final", "Not comparable &lt;5 &lt;5"),
            ("4", "3.125", "U", "corrected", "↓ Lower 3.125 corrected 4"),
            ("4", "4.0", "U", "preliminary", "Unchanged 4.0 preliminary 4"),
            ("4", "777", "U", "cancelled", "Cancelled 4"),
            ("4", "777", "U", "entered-in-error", "4"),
            ("4", "90", "mU", "final", "↓ Lower 90 x7 U · no range 4"),
            ("4", "4000", "mU", "final", "Unchanged 4000 x8 U · no range 4"),
            ("4", "90", "g", "final", "Units differ 90 x9 U · no range 4"),
        ]
        var rows = ["Trend 2 March 2025 1 March 2025"]
        for (place, one) in cases.enumerated() {
            let code = "x\(place)"
            try await doctor.measure(code, code, "2025-03-02", one.last, one.unit, one.status)
            try await doctor.measure(code + "b", code, "2025-03-01", one.before, "U")
            rows.append("\(code) \(one.unit) · no range \(one.row)")
        }
        try await doctor.expect(rows, without: "777", in: #"id="result-table""#)
    }
}

extension TestPerson {
    fileprivate func store(_ type: String, _ id: String, _ fields: String) async throws {
        let json = #"{"resourceType":"\#(type)","id":"\#(id)",\#(fields)}"#
        try #require(try await put("/fhir/\(type)/\(id)", json: json).status == 201)
    }

    fileprivate func measure(
        _ id: String, _ code: String, _ date: String, _ value: String, _ unit: String,
        _ status: String = "final"
    ) async throws {
        let sign = value.prefix { !$0.isNumber }
        let comparator = sign.isEmpty ? "" : #""comparator":"\#(sign)","#
        try await store(
            "Observation", id,
            """
            "status":"\(status)","subject":{"reference":"Patient/p"},"effectiveDateTime":"\(date)",
            "code":{"text":"\(code)","coding":[{"system":"http://loinc.org","code":"\(code)"}]},
            "valueQuantity":{\(comparator)"value":\(value.dropFirst(sign.count)),"unit":"\(unit)"}
            """)
    }

    /// Checks the text of the section that has an attribute.
    fileprivate func expect(
        _ words: [String], without absent: String, in attribute: String,
        at path: String = "/patients/p"
    ) async throws {
        let rest = try await page(path).split(separator: attribute).dropFirst().first ?? ""
        let text = (rest.split(separator: "</section>").first ?? "").split(separator: "<")
            .flatMap { $0.drop { $0 != ">" }.dropFirst().split(separator: " ") }
            .joined(separator: " ")
        let missing = words.filter { !text.contains($0) }
        #expect(missing.isEmpty && !text.contains(absent), "\(path) lacks \(missing): \(text)")
    }
}
