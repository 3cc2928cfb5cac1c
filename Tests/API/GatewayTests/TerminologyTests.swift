import FHIR
import FHIRAPI
import Foundation
import TestSupport
import Testing

@Suite(.sharedServer) struct TerminologyTests {
    private static func animals(_ version: String, _ more: String) -> String {
        #"""
        {"resourceType":"CodeSystem","id":"zoo\#(version)","url":"urn:zoo","version":"\#(version)",
        "name":"Zoo","status":"active","content":"complete","concept":[
        {"code":"mammal","property":[{"code":"notSelectable","valueBoolean":true}],"concept":[
        {"code":"cat","display":"House cat","designation":[{"language":"de","value":"Katze"}],
        "property":[{"code":"legs","valueInteger":4}]},{"code":"whale"}]},
        {"code":"dodo","property":[{"code":"inactive","valueBoolean":true}]}\#(more)]}
        """#
    }

    private static func valueSet(_ id: String, _ include: String, more: String = "") -> String {
        #"""
        {"resourceType":"ValueSet","id":"\#(id)","url":"urn:\#(id)","status":"active",
        "compose":{"include":[\#(include)]\#(more)}}
        """#
    }

    private static func filter(_ property: String, _ operation: String, _ value: String) -> String {
        #"{"system":"urn:zoo","filter":[{"property":"\#(property)","op":"\#(operation)","#
            + #""value":"\#(value)"}]}"#
    }

    private static func parameters(_ entries: String...) -> String {
        #"{"resourceType":"Parameters","parameter":[\#(entries.joined(separator: ","))]}"#
    }

    private static let resources = [
        animals("1.10", #",{"code":"kitten","property":[{"code":"parent","valueCode":"cat"}]}"#),
        animals("1.9", ""), valueSet("all", #"{"system":"urn:zoo"}"#),
        valueSet("mammals", filter("concept", "is-a", "mammal")),
        valueSet("loop", #"{"valueSet":["urn:loop"]}"#),
        valueSet("regex", filter("code", "regex", "c.*")),
        valueSet("mixed", #"{"system":"urn:absent"},{"system":"urn:zoo"}"#),
        #"""
        {"resourceType":"ConceptMap","id":"latin","url":"urn:latin","status":"active","group":[
        {"source":"urn:zoo","target":"urn:taxa","unmapped":{"mode":"fixed","code":"animalia"},
        "element":[{"code":"cat","target":[{"code":"felis","equivalence":"wider"}]},
        {"code":"dodo","target":[{"equivalence":"unmatched"}]}]}]}
        """#,
    ]

    private func codes(_ valueSet: JSONView) -> [String] {
        valueSet["expansion"]?.items("contains").compactMap { $0["code"]?.string } ?? []
    }

    @Test func operationsAnswerFromStoredAndInlineResources() async throws {
        let server = try SharedServer.server
        try await server.store(Self.resources)
        try await expansions(server)
        try await answers(server)
        try await server.expectRefusals([
            ("ValueSet/loop/$expand", 422, "includes itself"),
            ("ValueSet/regex/$expand", 422, "regex is not supported"),
            ("ValueSet/mixed/$expand", 422, "urn:absent"),
            ("ValueSet/mixed/$validate-code?system=urn:absent&code=a", 422, "urn:absent"),
            ("ValueSet/$expand?url=urn:none", 404, "no ValueSet urn:none"),
            ("ValueSet/$expand", 400, "requires url"),
            ("ValueSet/all/$expand?date=2020", 400, "date is not supported"),
            ("ValueSet/all/$expand?count=-1", 400, "at least 0"),
            ("CodeSystem/$lookup?system=urn:zoo&code=kitten&version=1.9", 404, "no such code"),
            ("CodeSystem/$lookup?code=cat", 400, "requires a system"),
            ("ConceptMap/latin/$translate", 400, "requires one code"),
        ])
        // A resource is found by the URL of its current version.
        let renamed = Self.resources[2].replacing("urn:all", with: "urn:renamed")
        try await server.store([renamed])
        #expect(codes(try await server.invoke("ValueSet/$expand?url=urn:renamed")).count == 4)
        try await server.expectRefusals([("ValueSet/$expand?url=urn:all", 404, "no ValueSet")])
    }

    private func expansions(_ server: TestServer) async throws {
        for (query, expected) in [
            ("", "cat whale dodo kitten"), ("activeOnly=true", "cat whale kitten"),
            ("filter=hou+CAT", "cat"), ("offset=1&count=2", "whale dodo"), ("count=0", ""),
        ] {
            let expanded = try await server.invoke("ValueSet/$expand?url=urn:all&\(query)")
            #expect(codes(expanded).joined(separator: " ") == expected, "\(query)")
            #expect(ResourceValidator().validate(expanded) == [])
        }
        let noCats = #","exclude":[\#(Self.filter("concept", "is-a", "cat"))]"#
        for (include, more, expected) in [
            (#"{"system":"urn:zoo","version":"1.9"}"#, #","inactive":false"#, "cat whale"),
            (#"{"valueSet":["urn:all","urn:mammals"]}"#, noCats, "whale"),
            (#"{"system":"urn:absent","concept":[{"code":"x"}]}"#, "", "x"),
            (Self.filter("concept", "descendent-of", "mammal"), "", "cat whale kitten"),
            (Self.filter("concept", "is-not-a", "mammal"), "", "dodo"),
            (Self.filter("concept", "generalizes", "kitten"), "", "mammal cat kitten"),
            (Self.filter("legs", "=", "4"), "", "cat"),
            (Self.filter("legs", "exists", "true"), "", "cat"),
            (Self.filter("code", "not-in", "mammal,cat,dodo"), "", "whale kitten"),
        ] {
            let inline = Self.valueSet("inline", include, more: more)
            let body = Self.parameters(#"{"name":"valueSet","resource":\#(inline)}"#)
            let expanded = try await server.invoke("ValueSet/$expand", body)
            #expect(codes(expanded).joined(separator: " ") == expected, "\(include)")
        }
    }

    private func answers(_ server: TestServer) async throws {
        let yes = #""result","valueBoolean":true"#
        let no = #""result","valueBoolean":false"#
        let zoo = "system=urn:zoo&code"
        let member = "ValueSet/mammals/$validate-code?code"
        for (path, parts) in [
            ("\(member)=kitten", [yes]), ("\(member)=dodo", [no]),
            ("\(member)=cat&system=urn:other", [no]), ("\(member)=cat&display=katze", [yes]),
            ("\(member)=cat&display=Dog", [no, "House cat"]), ("\(member)=mammal", [no]),
            ("\(member)=mammal&abstract=true", [yes]),
            ("ValueSet/$validate-code?url=urn:mixed&\(zoo)=cat", [yes]),
            ("CodeSystem/$validate-code?url=urn:zoo&code=kitten", [yes]),
            ("CodeSystem/zoo1.9/$validate-code?code=kitten", [no]),
            ("CodeSystem/$lookup?\(zoo)=cat", ["Zoo", "1.10", "Katze", "mammal", "kitten", ":4}"]),
            (
                "CodeSystem/zoo1.9/$lookup?code=cat&displayLanguage=de-CH",
                [#""display","valueString":"Katze""#]
            ),
            ("CodeSystem/$subsumes?\(zoo)A=mammal&codeB=kitten", [#""subsumes""#]),
            ("CodeSystem/$subsumes?\(zoo)A=cat&codeB=mammal", ["subsumed-by"]),
            ("CodeSystem/zoo1.9/$subsumes?codeA=cat&codeB=whale", ["not-subsumed"]),
            ("ConceptMap/$translate?\(zoo)=cat", [yes, "felis", "wider", "urn:latin"]),
            ("ConceptMap/$translate?\(zoo)=cat&targetsystem=urn:other", [no]),
            ("ConceptMap/$translate?url=urn:latin&\(zoo)=whale", [yes, "animalia"]),
            ("ConceptMap/latin/$translate?\(zoo)=dodo", [no, "unmatched"]),
            ("ConceptMap/latin/$translate?code=felis&reverse=true", [yes, "cat", "narrower"]),
        ] as [(String, [String])] {
            let answer = try await server.invoke(path)
            #expect(parts.allSatisfy { answer.source.contains($0) }, "\(path): \(answer.source)")
            #expect(ResourceValidator().validate(answer) == [], "\(path)")
        }
        let concept = Self.parameters(
            #"""
            {"name":"codeableConcept","valueCodeableConcept":{"coding":[
            {"system":"urn:absent","code":"x"},{"system":"urn:zoo","code":"cat"}]}}
            """#)
        for path in [
            "ValueSet/mixed/$validate-code", "CodeSystem/$validate-code", "ConceptMap/$translate",
        ] {
            #expect(try await server.invoke(path, concept).source.contains(yes), "\(path)")
        }
    }

    @Test func costlyValueSetsAreRefused() async throws {
        let server = try SharedServer.server
        let concepts = (0...10_000).map { #"{"code":"\#($0)"}"# }.joined(separator: ",")
        let large = Self.valueSet("large", #"{"system":"urn:n","concept":[\#(concepts)]}"#)
        let again = Array(repeating: #"{"valueSet":["urn:large"]}"#, count: 101)
        let chain = (0...17).map { Self.valueSet("n\($0)", #"{"valueSet":["urn:n\#($0 + 1)"]}"#) }
        try await server.store(
            chain + [large, Self.valueSet("wide", again.joined(separator: ","))])
        try await server.expectRefusals([
            ("ValueSet/large/$expand", 422, "10001 codes"),
            ("ValueSet/n0/$expand", 422, "16 levels"),
            ("ValueSet/wide/$expand?count=1", 422, "1000000 concepts"),
        ])
        #expect(codes(try await server.invoke("ValueSet/large/$expand?offset=10000")) == ["10000"])
    }

    /// Each value set is expanded from its compose alone. One that needs a code system or value set
    /// that the data lacks must be refused; `task-code` names a version that it lacks.
    @Test(.enabled(if: SharedData.isPresent, "\(SharedData.absence)"))
    func publishedExpansionsAndMapsAreReproduced() async throws {
        func resources(_ name: String) throws -> [JSONView] {
            try JSONView.shared("terminology/\(name).json").entryResources
        }
        let server = try SharedServer.server
        let systems = try resources("codesystems")
        let maps = try resources("conceptmaps")
        let valueSets = try resources("valuesets-with-official-expansion")
        let composed = valueSets.map { valueSet in
            let kept = valueSet.members.filter { $0.key.string != "expansion" }
            return "{\(kept.map { "\($0.key.source):\($0.value.source)" }.joined(separator: ","))}"
        }
        try await server.store(composed + (systems + maps).map(\.source))
        var reproduced = 0
        for valueSet in valueSets {
            let url = try #require(valueSet["url"]?.string)
            let answer = try await server.send("GET", "/fhir/ValueSet/$expand?url=\(url)")
            if answer.status == 422, answer.text.contains("the value set needs") { continue }
            let expanded = try JSONDocument(parsing: answer.body).root
            // Some published expansions repeat a code.
            #expect(codes(expanded).sorted() == Set(codes(valueSet)).sorted(), "\(url)")
            reproduced += 1
        }
        print("reproduced \(reproduced) of \(valueSets.count) published expansions")
        #expect(reproduced * 4 > valueSets.count * 3)
        for map in maps {
            guard let group = map.items("group").first, let element = group.items("element").first,
                let code = element["code"], let target = element.items("target").first?["code"]
            else { continue }
            let body = Self.parameters(#"{"name":"code","valueCode":\#(code.source)}"#)
            let answer = try await server.invoke("\(map.reference)/$translate", body)
            let found = answer.named("match").first?.value(named: "concept")
            #expect(found?["code"]?.string == target.string, "\(map.reference)")
        }
    }
}
