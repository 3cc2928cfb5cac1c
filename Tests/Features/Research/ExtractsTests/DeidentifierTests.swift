import FHIR
import FHIRAPI
import Foundation
import TestSupport
import Testing
import Views

@testable import Extracts

func json(_ text: String) throws -> JSONView { try JSONDocument(parsing: text).root }

@Suite struct DeidentifierTests {
    private let key = PseudonymKey([1, 2, 3])
    /// 15 June 2025.
    private let nowMs: Int64 = 1_750_000_000_000

    private func clean(_ resource: String, born: String = "1980-05-06") throws -> JSONView? {
        let patient = try json(#"{"resourceType":"Patient","id":"p","birthDate":"\#(born)"}"#)
        return try Deidentifier(patient: patient, records: ["Patient/p"], key: key, nowMs: nowMs)
            .resource(json(resource)).map { try JSONDocument(parsing: $0.bytes).root }
    }

    private static func ucum(_ value: String, _ unit: String) -> String {
        #"{"value":\#(value),"unit":"\#(unit)","system":"http://unitsofmeasure.org","#
            + #""code":"\#(unit)"}"#
    }

    private static let ninety = ucum(#"90,"comparator":">=""#, "a")

    private static let values: [(name: String, sent: String, kept: String?)] = [
        ("valueString", #""Ada""#, nil), ("valueBoolean", "false", "false"),
        ("valueTime", #""08:15:42""#, #""08:15:00""#),
        ("valueQuantity", ucum("-2.50", "mg/dL"), ucum("-2.50", "mg/dL")),
        ("valueQuantity", #"{"value":7,"unit":"kg"}"#, ucum("7", "kg")),
        ("valueQuantity", #"{"value":7,"unit":"for Ada"}"#, #"{"value":7}"#),
        ("valueQuantity", ucum("7", "{Ada}/min{Ada}"), ucum("7", "1/min")),
        ("valueQuantity", ucum("7", "{score}"), ucum("7", "{score}")),
        ("valueQuantity", ucum("7", "5550123.g"), #"{"value":7}"#),
        ("valueQuantity", ucum("89", "a"), ucum("89", "a")),
        ("valueQuantity", ucum("1130", "mo"), ninety),
        ("valueSampledData", #"{"period":1,"data":"1 2"}"#, nil),
        ("valueCodeableConcept", #"{"coding":[{"system":"urn:local","code":"1"}]}"#, nil),
        ("valueCodeableConcept", #"{"coding":[{"system":"http://loinc.org","code":"Ada"}]}"#, nil),
        ("subject", #"{"reference":"Patient/other","display":"Ada"}"#, nil),
        ("subject", #"{"reference":"Patient?name=Ada"}"#, nil),
        ("language", #""de-CH""#, nil), ("_status", #"{"id":"Ada"}"#, nil),
        ("component", #"[{"code":{"text":"Phone"},"valueInteger":5550123}]"#, nil),
    ]

    private func observation(_ name: String, _ value: String) -> String {
        #"{"resourceType":"Observation","id":"o","\#(name)":\#(value),"#
            + #""code":{"coding":[{"system":"http://loinc.org","code":"30525-0"}]}}"#
    }

    @Test(arguments: values)
    func onlyWhatIsListedStays(name: String, sent: String, kept: String?) throws {
        let result = try #require(try clean(observation(name, sent)))
        #expect(result[name].map { String(decoding: $0.rawBytes, as: UTF8.self) } == kept)
    }

    @Test func datesMoveTogetherAndKeepTheirPrecision() throws {
        let time = PatientTime(try json("{}"), shiftDays: 200, nowMs: nowMs)
        let dates = ["2020-03-01", "2020-03-01T23:30:59.5-05:00", "2020-03", "2020", "soon"]
        #expect(
            dates.map(time.shifted) == [
                "2019-08-14", "2019-08-15T04:30:00Z", "2019-08", "2019", nil,
            ])
        let shifts = Set((0..<5_000).map { key.shiftDays(patient: "\($0)") })
        #expect(shifts == Set(1...365))
    }

    @Test func nothingShowsAnAgeAboveNinety() throws {
        let born = "1931-02-03"
        let patient = try clean(
            #"{"resourceType":"Patient","id":"p","birthDate":"\#(born)"}"#, born: born)
        #expect(patient?["birthDate"] == nil)
        #expect(patient?.items("extension").first?["valueCode"]?.string == "90+")
        for (name, value) in [
            ("valueDateTime", #""\#(born)""#), ("valueInteger", "94"),
            ("valueQuantity", #"{"value":94,"unit":"years"}"#),
        ] {
            #expect(try #require(try clean(observation(name, value), born: born))[name] == nil)
            #expect(
                try clean(observation(name, value.replacing("1931", with: "1981")))?[name] != nil)
        }
    }

    @Test func aModifierOrAnotherTypeKeepsAResourceOut() throws {
        #expect(try clean(observation("modifierExtension", #"[{"url":"not"}]"#)) == nil)
        #expect(try clean(#"{"resourceType":"RelatedPerson","id":"r"}"#) == nil)
    }

    /// Whole resources are searched, since a view can select any part of them.
    @Test(.enabled(if: SharedData.isPresent, "\(SharedData.absence)"))
    func noIdentifyingStringOfSyntheaRemains() throws {
        let views = try DefaultViews.all.map { try ViewDefinition(JSONDocument(parsing: $0).root) }
        var rows = 0
        for file in SharedData.files("synthea-r4") {
            let resources = try JSONDocument(parsing: SharedData.bytes(file)).root.items("entry")
                .compactMap { $0["resource"] }
            guard let patient = resources.first(where: PatientCompartment.isPatient) else {
                continue
            }
            let deidentifier = Deidentifier(patient: patient, records: [], key: key, nowMs: nowMs)
            var secrets = Set<String>()
            var output = Set<String>()
            for resource in resources {
                Self.collect(resource, only: Self.identifying, into: &secrets)
                guard let bytes = deidentifier.resource(resource)?.bytes else { continue }
                let result = try JSONDocument(parsing: bytes).root
                Self.collect(result, only: nil, into: &output)
                for view in views { rows += try view.rows(of: result).count }
            }
            #expect(secrets.count > 50 && output.count > 50)
            #expect(secrets.intersection(output).isEmpty, "\(file.lastPathComponent)")
        }
        #expect(rows > 1_000)
    }

    private static let identifying: Set = [
        "id", "family", "given", "line", "city", "postalCode", "birthDate", "deceasedDateTime",
        "value", "valueString", "valueDecimal", "reference", "display", "text", "div", "data",
        "issued", "start", "end", "effectiveDateTime", "udiCarrier", "serialNumber",
    ]

    /// The strings of these elements, but for displays of one word, which may equal a code.
    private static func collect(
        _ json: JSONView, named name: String = "", only names: Set<String>?,
        into strings: inout Set<String>
    ) {
        if let text = json.string, names?.contains(name) ?? true {
            let isCode = ["display", "text"].contains(name) && !text.contains(" ")
            if !isCode { strings.insert(text) }
        }
        for item in json.elements { collect(item, named: name, only: names, into: &strings) }
        for (key, value) in json.members {
            collect(value, named: key.string ?? "", only: names, into: &strings)
        }
    }
}
