import FHIR
import Foundation
import Testing

/// `_filter`, and the prefix `ap`.
@Suite(.serialized, .sharedServer) struct FilterTests {
    private func loaded() async throws -> TestServer {
        let server = try SharedServer.server
        try await server.store(
            paragraphs: """
                {"resourceType":"Patient","id":"a","gender":"female","birthDate":"1952-08-20",
                "name":[{"family":"Öst","given":["Ann"]}]}

                {"resourceType":"Patient","id":"b","gender":"male","birthDate":"1990-01-01",
                "name":[{"family":"Oster, (jr)","given":["Annan"]}]}

                {"resourceType":"Patient","id":"c","birthDate":"1957"}

                {"resourceType":"Observation","id":"x","status":"final",
                "code":{"coding":[{"system":"http://loinc.org","code":"1-1"},{"code":"k"}]},
                "subject":{"reference":"Patient/a"},"effectivePeriod":{"start":"2020","end":"2022"},
                "valueQuantity":{"value":105,"system":"http://unitsofmeasure.org","code":"kg"}}

                {"resourceType":"Observation","id":"y","status":"amended",
                "code":{"coding":[{"system":"urn:s","code":"leaf"}]},
                "subject":{"reference":"Patient/b"},"valueQuantity":{"value":-95}}

                {"resourceType":"CodeSystem","id":"s","url":"urn:s","status":"active",
                "content":"complete","concept":[{"code":"root","concept":[{"code":"leaf"}]}]}

                {"resourceType":"ValueSet","id":"v","url":"urn:v","status":"active",
                "compose":{"include":[{"system":"urn:s"}]}}
                """)
        return server
    }

    @Test func eachOperatorFindsItsMatches() async throws {
        try await loaded().expectResults([
            "Patient?_filter=family eq ost": "a", "Patient?_filter=family ne ost": "b",
            "Patient?_filter=name ne ost": "a b",
            "Observation?_filter=code ne loinc|1-1": "x y", "Observation?_filter=code ne leaf": "x",
            "Patient?_filter=given sw ANN": "a b", "Patient?_filter=given ew nn": "a",
            "Patient?_filter=name co ter": "b", #"Patient?_filter=family eq "oster, (jr)""#: "b",
            "Patient?_filter=given gt ann": "b", "Patient?_filter=given le ann": "a",
            "Patient?_filter=gender ne male": "a", "Patient?_filter=not(gender eq male)": "a c",
            "Patient?_filter=gender pr false": "c", "Patient?_filter=_id ne a": "b c",
            "Patient?_filter=gender eq male,female": "",
            "Patient?_filter=birthdate ge 1957 and birthdate lt 1990": "c",
            "Patient?_filter=_id eq a or _id eq b and gender eq male": "b",
            "Patient?_filter=_id eq a or (_id eq b and gender eq male)": "a b",
            "Patient?_filter=not (_id eq a or not(gender pr true))": "b",
            "Patient?_filter=given sw a&_filter=_id ne a&gender=male": "b",
            "Patient?_filter=_id eq a or birthdate gt 1955&_sort=-birthdate&_count=1": "b c a",
            "Patient?_filter=not(_has:Observation:patient:status eq final)": "b c",
            "Observation?_filter=code eq loinc|1-1": "x", "Observation?_filter=date po 2021": "x",
            "Observation?_filter=date eq 2021": "", "Observation?_filter=subject re Patient/b": "y",
            "Observation?_filter=value-quantity gt 104000|ucum|g": "x",
            "Observation?_filter=patient.family eq ost or status eq amended": "x y",
            "Observation?_filter=code in urn:v": "y", "Observation?_filter=code ni urn:v": "x",
            "Observation?_filter=code ss urn:s|root": "y",
            "Observation?_filter=code sb urn:s|root": "",
            "?_type=Patient,Observation&_filter=_id eq a or _id eq y": "a y",
        ])
    }

    @Test func approximatelyAllowsATenth() async throws {
        try await loaded().expectResults([
            "Patient?birthdate=ap1952-08-14": "a c", "Patient?birthdate=ap1989-12": "b",
            "Patient?birthdate=ap1975": "", "Patient?_filter=birthdate ap 1991": "b",
            "Patient?birthdate=ap1990-01-05T10:00:00Z": "b",
            "Observation?value-quantity=ap100": "x", "Observation?value-quantity=ap-100": "y",
            "Observation?value-quantity=ap120": "",
            "Observation?value-quantity=ap100000|http://unitsofmeasure.org|g": "x",
        ])
    }

    @Test func aHiddenRecordCountsAsAbsent() async throws {
        let server = try await loaded()
        try await server.store([
            #"{"resourceType":"Patient","id":"c","link":[{"type":"seealso","#
                + #""other":{"reference":"RelatedPerson/r"}}]}"#,
            #"{"resourceType":"RelatedPerson","id":"r","patient":{"reference":"Patient/a"}}"#,
        ])
        try await server.expectResults(["Patient?_filter=link._id eq r": "c"])
        try await server.expectResults(
            [
                "Patient?_filter=_id eq a or not(_id eq a)": "b c",
                "Observation?_filter=patient re a or status pr true": "y",
                "Patient?_filter=link._id eq r": "", "Patient?_filter=not(link._id eq r)": "b c",
            ], as: try await server.nurse(refusedBy: "a"))
    }

    @Test func theLargestFilterIsAnswered() async throws {
        let long = (1..<64).map { $0 % 2 == 0 ? " and gender pr true" : " or _id eq b" }.joined()
        let deep =
            String(repeating: "not(", count: 16) + "_id eq a" + long
            + String(repeating: ")", count: 16)
        try await loaded().expectResults(["Patient?_filter=\(deep)": "a b"])
    }

    @Test(
        arguments: [
            ("nmae eq x", "nmae"), ("name = x", "character 6, expected an operator"),
            ("name eq", "a value"), ("(name eq x", "or )"), ("name eq x y", "or the end"),
            (#"name eq "x\"#, "closing quote"), ("name eq 'x'", "double quotes"),
            ("not name eq x", "( after not"), ("gender gt m", "does not apply"),
            ("birthdate eq soon", "not a date"), ("name:exact eq x", "not a modifier"),
            ("link[type eq x].name eq y", "not supported"), ("_filter eq x", "not supported"),
            (String(repeating: "(", count: 500), "16 levels"),
            (String(repeating: "_id eq a or ", count: 64) + "_id eq a", "64 comparisons"),
            ("name eq " + String(repeating: "x", count: 8_192), "8192 bytes"),
        ] as [(String, String)])
    func aMistakeIsRefusedEvenIfLenient(_ filter: String, _ words: String) async throws {
        let answer = try await SharedServer.server.send(
            "POST", "/fhir/Patient/_search",
            headers: [
                ("prefer", "handling=lenient"),
                ("content-type", "application/x-www-form-urlencoded"),
            ],
            body: Array("_filter=\(filter)".utf8))
        #expect(answer.status == 400 && answer.text.contains(words), "\(answer.text)")
    }
}
