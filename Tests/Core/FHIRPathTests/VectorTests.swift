import FHIR
import FHIRPath
import FHIRXML
import Foundation
import TestSupport
import Testing

/// HL7's suites for FHIRPath and FHIRPath Patch, and the table of UCUM.
@Suite(.enabled(if: SharedData.isPresent, Comment(rawValue: SharedData.absence)))
struct VectorTests {
    private func bytes(_ path: String) throws -> [UInt8] {
        try SharedData.bytes(#require(SharedData.root).appending(path: "vectors/" + path))
    }

    @Test func officialExpressionsPass() throws {
        let suite = try XMLTree(parsing: bytes("fhirpath/tests-fhir-r4.xml"))
        let tests = suite.children.flatMap(\.children).filter { $0.name == "test" }
        #expect(tests.count >= 577)
        var inputs: [String: JSONView] = [:]
        for test in tests {
            let file = test.attributes["inputfile"] ?? "patient-example.xml"
            if inputs[file] == nil {
                let content = try bytes("fhirpath/" + file)
                let json = file.hasSuffix(".xml") ? try FHIRXML.json(fromXML: content) : content
                inputs[file] = try JSONDocument(input: json).root
            }
            try run(test, on: #require(inputs[file]))
        }
    }

    private func run(_ test: XMLTree, on resource: JSONView) throws {
        let source = try #require(test["expression"])
        let label: Comment = "\(test.attributes["name"] ?? ""): \(source.text)"
        let result = Result {
            let expression = try FHIRPathExpression(source.text)
            try expression.check(contextType: resource["resourceType"]?.string ?? "")
            let options = FHIRPathOptions(nowMs: 1_700_000_000_000)
            return try expression.evaluate(on: resource, options: options)
        }
        guard source.attributes["invalid"] == nil else {
            #expect(throws: FHIRPathError.self, label) { try result.get() }
            return
        }
        #expect(throws: Never.self, label) { try result.get() }
        guard var values = try? result.get() else { return }
        if test.attributes["predicate"] == "true" { values = [.boolean(!values.isEmpty)] }
        let outputs = test.children.filter { $0.name == "output" }
        var expected = outputs.map { String($0.text.trimmingPrefix("@T").trimmingPrefix("@")) }
        var found = values.map { $0.text ?? "" }
        if test.attributes["ordered"] == "false" {
            expected = expected.sorted()
            found = found.sorted()
        }
        #expect(found == expected, label)
        for (value, output) in zip(values, outputs) {
            guard let type = output.attributes["type"] else { continue }
            #expect(value.typeName.lowercased() == type.lowercased(), label)
        }
    }

    @Test func officialPatchesPass() throws {
        let cases = try XMLTree(parsing: bytes("patch/fhir-patch-tests.xml")).children
        #expect(cases.count >= 25)
        for test in cases {
            func resource(_ name: String) throws -> JSONView {
                try JSONDocument(parsing: #require(test[name]?.children.first).json()).root
            }
            let label: Comment = "\(test.attributes["name"] ?? "")"
            let patch = try resource("diff")
            let input = try resource("input")
            guard test["error"] == nil else {
                #expect(throws: FHIR.Issue.self, label) {
                    try FHIRPathPatch.apply(patch, to: input)
                }
                continue
            }
            let output = try JSONDocument(parsing: FHIRPathPatch.apply(patch, to: input)).root
            #expect(normalised(output) == normalised(try resource("output")), label)
        }
    }

    /// With sorted members, and narrative without the indentation of the suite's file.
    private func normalised(_ view: JSONView) -> String {
        switch view.kind {
        case .array: return "[" + view.elements.map(normalised).joined(separator: ",") + "]"
        case .object:
            let members = view.members.map { normalised($0.key) + ":" + normalised($0.value) }
            return "{" + members.sorted().joined(separator: ",") + "}"
        default:
            guard let text = view.string else {
                return String(decoding: view.rawBytes, as: UTF8.self)
            }
            guard text.hasPrefix("<div") else { return "'\(text)'" }
            return text.filter { !$0.isWhitespace }.replacing("&quot;", with: "\"")
        }
    }

    @Test func everyUCUMAtomIsKnown() throws {
        let units = try XMLTree(parsing: bytes("ucum/ucum-essence.xml")).children.filter {
            $0.name != "prefix"
        }
        #expect(units.count > 300)
        for code in units.compactMap({ $0.attributes["Code"] }) {
            #expect(UCUM.canonical(ExactDecimal(1), unit: code) != nil, "\(code)")
        }
    }
}
