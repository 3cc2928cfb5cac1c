import FHIR
import Foundation
import TestSupport
import Testing

@Suite struct JSONPatchTests {
    private func patched(_ document: String, _ patch: String, drops: Bool = false) throws -> String
    {
        let bytes = try JSONPatch(try JSONDocument(parsing: patch).root)
            .apply(to: try JSONDocument(parsing: document).root, dropsEmptied: drops)
        return String(decoding: bytes, as: UTF8.self)
    }

    private func failure(_ document: String, _ patch: String) -> FHIR.Issue.Code? {
        do {
            _ = try patched(document, patch)
            return nil
        } catch { return (error as? FHIR.Issue)?.code }
    }

    @Test(.enabled(if: SharedData.isPresent, "\(SharedData.absence)"))
    func theVectorsPass() throws {
        let file = try #require(SharedData.root).appending(
            path: "vectors/patch/json-patch-tests.json")
        let cases = Array(try JSONDocument(parsing: try SharedData.bytes(file)).root.elements)
        #expect(!cases.isEmpty)
        func sorted(_ json: String) throws -> Data {
            try JSONSerialization.data(
                withJSONObject: try JSONSerialization.jsonObject(with: Data(json.utf8)),
                options: .sortedKeys)
        }
        for vector in cases {
            func text(_ name: String) -> String {
                String(decoding: vector[name]?.rawBytes ?? [], as: UTF8.self)
            }
            guard vector["error"] == nil else {
                #expect(failure(text("doc"), text("patch")) != nil, "\(text("comment"))")
                continue
            }
            let result = try patched(text("doc"), text("patch"))
            #expect(try sorted(result) == sorted(text("expected")), "\(text("comment"))")
        }
    }

    @Test(arguments: [
        (
            #"{"a":1.50,"b":[1e2]}"#, #"{"op":"add","path":"/b/-","value":0.10}"#,
            #"{"a":1.50,"b":[1e2,0.10]}"#
        ),
        (#"{"a":1,"b":2}"#, #"{"op":"add","path":"/a","value":null}"#, #"{"a":null,"b":2}"#),
        ("[1,2]", #"{"op":"add","path":"/2","value":3,"more":1}"#, "[1,2,3]"),
        ("[1,2]", #"{"op":"replace","path":"","value":{"":1}}"#, #"{"":1}"#),
        (
            #"{"":{"a/b~":1}}"#, #"{"op":"replace","path":"//a~1b~0","value":2}"#,
            #"{"":{"a/b~":2}}"#
        ),
        (#"{"a":{"b":1.0}}"#, #"{"op":"move","from":"/a/b","path":"/a"}"#, #"{"a":1.0}"#),
        (#"{"a":1}"#, #"{"op":"move","from":"/a","path":"/a"}"#, #"{"a":1}"#),
        (
            #"{"a":[1]}"#, #"{"op":"copy","from":"/a","path":"/b"},{"op":"remove","path":"/b/0"}"#,
            #"{"a":[1],"b":[]}"#
        ),
        (
            #"{"a":1}"#, #"{"op":"remove","path":"/a"},{"op":"add","path":"/a","value":2}"#,
            #"{"a":2}"#
        ),
        (
            #"{"a":1.50,"b":-0}"#, #"{"op":"test","path":"","value":{"b":0.0,"\u0061":15E-1}}"#,
            #"{"a":1.50,"b":-0}"#
        ),
    ])
    func applies(document: String, operations: String, expected: String) throws {
        #expect(try patched(document, "[\(operations)]") == expected)
    }

    @Test(arguments: [
        (#"{"op":"add","path":"/b/01","value":1}"#, FHIR.Issue.Code.processing),
        (#"{"op":"add","path":"/b/3","value":1}"#, .processing),
        (#"{"op":"add","path":"/a/x","value":1}"#, .processing),
        (#"{"op":"remove","path":"/b/-"}"#, .processing),
        (#"{"op":"replace","path":"/c","value":1}"#, .processing),
        (#"{"op":"move","from":"/b","path":"/b/0"}"#, .processing),
        (#"{"op":"test","path":"/a","value":0.10000000000000000001}"#, .processing),
        (#"{"op":"test","path":"/a","value":-0.1}"#, .processing),
        (#"{"op":"test","path":"/b","value":[1]}"#, .processing),
        (#"{"op":"add","path":"a","value":1}"#, .structure),
        (#"{"op":"add","path":"/a"}"#, .structure),
        (#"{"op":"remove","path":"/~2"}"#, .structure), (#"{"op":"copy","path":"/a"}"#, .structure),
        (#"{"op":"merge","path":"/a"}"#, .structure), ("1", .structure),
    ])
    func refuses(operation: String, code: FHIR.Issue.Code) {
        #expect(failure(#"{"a":0.1,"b":[1,2]}"#, "[\(operation)]") == code)
    }

    @Test func refusesWhatCostsTooMuch() {
        func many(_ operation: String, _ count: Int) -> String {
            "[" + Array(repeating: operation, count: count).joined(separator: ",") + "]"
        }
        let test = #"{"op":"test","path":"","value":[]}"#
        #expect(failure("[]", many(test, JSONPatch.operationsMax)) == nil)
        #expect(failure("[]", many(test, JSONPatch.operationsMax + 1)) == .tooCostly)
        let text = String(repeating: "a", count: JSONPatch.workBytesMax + 1)
        #expect(
            failure("[\"\(text)\"]", many(#"{"op":"copy","from":"","path":"/-"}"#, 9)) == .tooCostly
        )
        #expect(failure("{}", many(#"{"op":"copy","from":"","path":"/a"}"#, 200)) == .tooCostly)
    }

    @Test func aResourceLosesWhatWasEmptied() throws {
        let result = try patched(
            #"{"id":"1","meta":{"tag":[{"code":"a"}]}}"#,
            #"[{"op":"remove","path":"/meta/tag/0"}]"#,
            drops: true)
        #expect(result == #"{"id":"1"}"#)
    }

    @Test func aMergePatchReplacesAndRemovesMembers() throws {
        let result = JSONMergePatch.apply(
            try JSONDocument(parsing: #"{"a":null,"b":{"d":[2]},"e":{"f":null,"g":1}}"#).root,
            to: try JSONDocument(parsing: #"{"a":1,"b":{"c":1.50,"d":[1]}}"#).root)
        #expect(String(decoding: result, as: UTF8.self) == #"{"b":{"c":1.50,"d":[2]},"e":{"g":1}}"#)
    }
}
