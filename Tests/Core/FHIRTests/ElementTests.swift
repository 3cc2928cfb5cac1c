import FHIR
import Foundation
import TestSupport
import Testing

@Suite struct ElementTests {
    private static func lines(_ text: String) -> [String]? {
        lines(Array(text.utf8))
    }

    private static func lines(_ content: [UInt8]) -> [String]? {
        var lines = [String]()
        guard ElementLines.visit(content, { lines.append(String(decoding: $0, as: UTF8.self)) })
        else { return nil }
        return lines
    }

    private static func elements(_ lines: [String]) throws -> [ResourceElement] {
        try lines.map { try #require(ResourceElement(line: Array($0.utf8)), "\($0)") }
    }

    private static func joined(_ lines: [String]) throws -> String? {
        PartialResource(try elements(lines)).map { String(decoding: $0.json, as: UTF8.self) }
    }

    @Test func everyElementHasALineWithItsValueAsSent() {
        let text = """
            { "resourceType" : "Patient", "name":[{"given":["Ann","\\u0042"],
              "_given":[null,{"extension":[{"url":"u","valueDecimal":1.50}]}]}],
              "active":true, "contact":[ ], "photo":{ } }
            """
        #expect(
            Self.lines(text) == [
                #"resourceType="Patient""#, #"name[0].given[0]="Ann""#,
                #"name[0].given[1]="\u0042""#, "name[0]._given[0]=null",
                #"name[0]._given[1].extension[0].url="u""#,
                "name[0]._given[1].extension[0].valueDecimal=1.50", "active=true", "contact=[]",
                "photo={}",
            ])
    }

    @Test(arguments: [
        "", "[]", "1", "{}", #"{"status":"final"}"#, #"{"resourceType":1}"#,
        #"{"resourceType":"Binary","data":"AAAA"}"#, #"{"resourceType":"Bin\u0061ry"}"#,
        #"{"resourceType":"Patient","a.b":1}"#, #"{"resourceType":"Patient","\u0061":1}"#,
        #"{"resourceType":"Patient","1a":1}"#, #"{"resourceType":"Patient","":1}"#,
        #"{"resourceType":"Patient","a":1,"a":1}"#, #"{"resourceType":"Patient"} x"#,
    ]) func whatIsNoResourceHasNone(_ text: String) {
        #expect(Self.lines(text) == nil)
    }

    @Test func hostileResourcesCostNoMoreThanHonestOnes() {
        func resource(_ rest: String) -> String { #"{"resourceType":"Basic","# + rest + "}" }
        let most = ElementLines.linesMax - 1
        let many = #""a":["# + String(repeating: "1,", count: most - 1) + "1]"
        #expect(Self.lines(resource(many))?.count == ElementLines.linesMax)
        #expect(Self.lines(resource(#""b":1,"# + many)) == nil)
        let long = String(repeating: "a", count: ElementPath.bytesMax)
        #expect(Self.lines(resource("\"\(long)\":1"))?.count == 2)
        #expect(Self.lines(resource("\"\(long)a\":1")) == nil)
        #expect(Self.lines(resource("\"\(long)\":[1]")) == nil)
    }

    @Test func onePlaceHasOnePath() {
        for text in ["a", "_a", "a.b[0].c", "a[0][12]", "value_1", "a[999999999]"] {
            #expect(ElementPath(Array(text.utf8))?.description == text)
        }
        let deep = [String](repeating: "a", count: 101)
        for text in [
            "", ".", "a.", ".a", "a..b", "a[", "a[]", "a[01]", "a[-1]", "a[0]b", "a]", "a[0]]",
            "[0]", "a b", "a=", "1a", "a[1000000000]", "é", deep.joined(separator: "."),
        ] { #expect(ElementPath(Array(text.utf8)) == nil, "\(text)") }
        for line in ["a", "a=", "a= 1", "a=1 ", "a=[1]", "a={ }", "a=01", #"a="b","c":"d""#, "=1"] {
            #expect(ResourceElement(line: Array(line.utf8)) == nil, "\(line)")
        }
    }

    @Test func partsMakeValidJSONInAFixedOrder() throws {
        #expect(
            try Self.joined([
                "b[10]=3", "b[2]=2.0", "a.c=null", #"resourceType="Basic""#, "a.B=[]",
            ]) == #"{"resourceType":"Basic","a":{"B":[],"c":null},"b":[2.0,3]}"#)
        // What is said of the second name stays with the second name.
        #expect(
            try Self.joined([#"given[1]="B""#, #"given[2]="C""#, #"_given[2].id="x""#])
                == #"{"_given":[null,{"id":"x"}],"given":["B","C"]}"#)
        #expect(
            try Self.joined([#"given[1]="B""#, #"_given[0].id="x""#])
                == #"{"_given":[{"id":"x"},null],"given":[null,"B"]}"#)
    }

    @Test(arguments: [
        ["a=1", "a=1"], ["a=1", "a.b=1"], ["a.b=1", "a=1"], ["a.b=1", "a[0]=1"],
        ["a[0]=1", "a.b=1"], ["a={}", "a.b=1"],
    ]) func whatCannotBeInOneResourceIsNone(_ lines: [String]) throws {
        #expect(try Self.joined(lines) == nil)
    }

    private static let prescription = #"""
        {"resourceType":"MedicationRequest","status":"active","_status":{"extension":[{"url":"s",
        "valueCode":"x"}]},"medicationCodeableConcept":{"coding":[{"system":"m","code":"1"}],
        "text":"Aspirin"},"reasonCode":[{"text":"secret"}],"dosageInstruction":[{"text":"one"},
        {"text":"two","sequence":2}],"extension":[{"url":"e","valueString":"v"}],
        "contained":[{"resourceType":"Patient","id":"p","gender":"male"}]}
        """#

    private func shown(_ paths: [String]) throws -> [String] {
        let lines = try #require(Self.lines(Self.prescription))
        let elements = try Self.elements(lines)
        return try ElementSelection.choose(paths, from: elements).map { lines[$0] }
    }

    @Test func pathsTakeWhatLiesBelowThemAndNothingElse() throws {
        let type = #"resourceType="MedicationRequest""#
        #expect(
            try shown(["status"]) == [
                type, #"status="active""#, #"_status.extension[0].url="s""#,
                #"_status.extension[0].valueCode="x""#,
            ])
        #expect(
            try shown(["dosageInstruction.text"]) == [
                type, #"dosageInstruction[0].text="one""#, #"dosageInstruction[1].text="two""#,
            ])
        #expect(
            try shown(["MedicationRequest.dosageInstruction[1]"]) == [
                type, #"dosageInstruction[1].text="two""#, "dosageInstruction[1].sequence=2",
            ])
        // An extension without its url, or a resource without its type, would say nothing.
        #expect(
            try shown(["extension.valueString", "contained.gender"]) == [
                type, #"extension[0].url="e""#, #"extension[0].valueString="v""#,
                #"contained[0].resourceType="Patient""#, #"contained[0].gender="male""#,
            ])
    }

    @Test(arguments: [
        ("dosage", "no dosage", "there is: contained, dosageInstruction,"),
        ("dosageInstruction[2]", "no dosageInstruction[2]", "dosageInstruction has: "),
        ("dosageInstruction.route", "dosageInstruction.route", "dosageInstruction has: sequence, "),
        ("status.extension.id", "status.extension.id", "status.extension has: url, valueCode"),
        ("dosageInstruction[x]", "is not a valid element path", "dosageInstruction[0].text"),
        ("", "is not a valid element path", "[0].text"),
    ]) func pathThatLeadsToNothingIsNamed(_ path: String, _ message: String, _ hint: String) throws
    {
        do {
            _ = try shown([path])
            Issue.record("\(path) was found")
        } catch let problem as ElementSelection.Problem {
            #expect(problem.message.contains(message), "\(problem)")
            #expect(problem.hint.contains(hint), "\(problem)")
        }
    }

    /// Real resources: all their elements together are the resource again.
    @Test(
        .enabled(if: SharedData.isPresent, Comment(rawValue: SharedData.absence)),
        arguments: ["fhir-r4-examples", "us-core-examples"])
    func realResourcesComeTogetherAgain(_ folder: String) throws {
        var random = SeededGenerator(announcing: #function)
        let files = SharedData.files(folder)
        #expect(files.count > 20)
        for url in files {
            guard let lines = Self.lines(try SharedData.bytes(url)) else {
                #expect(url.lastPathComponent.hasPrefix("Binary"), "\(url.path)")
                continue
            }
            let again = try #require(try Self.joined(lines), "\(url.path)")
            #expect(Self.lines(again)?.sorted() == lines.sorted(), "\(url.path)")
            // A part of it is valid JSON with as many values, and `null` only to keep pairs.
            let part = lines.filter {
                $0.hasPrefix("resourceType=") || Int.random(in: 0..<3, using: &random) == 0
            }
            let text = try #require(try Self.joined(part))
            let found = try #require(Self.lines(text), "\(url.path): \(text)")
            func values(_ lines: [String]) -> [Substring] {
                lines.map { $0[($0.firstIndex(of: "=") ?? $0.startIndex)...] }
                    .filter { $0 != "=null" }.sorted()
            }
            #expect(values(found) == values(part), "\(url.path)")
        }
    }
}
