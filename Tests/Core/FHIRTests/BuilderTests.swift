import FHIR
import Testing

@Suite struct BuilderTests {
    private func text(_ value: some JSONWritable) -> String {
        String(decoding: value.jsonValue.bytes, as: UTF8.self)
    }

    @Test func membersKeepTheirOrderAndEmptyOnesAreLeftOut() {
        let object = JSONObject([
            "z": JSONValue.number("1.50"), "none": nil, "text": "", "list": [String](),
            "object": JSONObject(), "a": "\"", "big": UInt64.max, "no": false,
        ])
        #expect(text(object) == #"{"z":1.50,"a":"\"","big":18446744073709551615,"no":false}"#)
    }

    @Test func emptyMembersCanBeKept() {
        let object: JSONValue = ["a": .keeping([Int]()), "b": .keeping(nil), "c": .keeping("")]
        #expect(text(object) == #"{"a":[],"b":null,"c":""}"#)
    }

    @Test func copiesKeepDigitsAndOrder() throws {
        let source = #"{"b":1.10,"a":[1e2,null,{}],"c":true}"#
        let view = try JSONDocument(parsing: Array(source.utf8)).root
        #expect(text(JSONValue(copying: view)) == source)
        #expect(text(JSONObject(copying: view, without: ["a"])) == #"{"b":1.10,"c":true}"#)
        #expect(text(view.setting(["a": nil, "b": 2])) == #"{"c":true,"b":2}"#)
    }

    @Test func assigningReplacesInPlaceAppendsOrRemoves() {
        var value: JSONValue = ["a": 1, "b": 2, "c": 3]
        value["a"] = "x"
        value["b"] = nil
        value["d"] = [true]
        #expect(text(value) == #"{"a":"x","c":3,"d":[true]}"#)
    }

    @Test func equalValuesHaveEqualBytesOnceSorted() {
        let one: JSONValue = ["z": [["b": 1, "a": 2]], "id": "1", "resourceType": "Basic"]
        let other: JSONValue = ["id": "1", "resourceType": "Basic", "z": [["a": 2, "b": 1]]]
        #expect(one == other)
        #expect(one != ["id": "2", "resourceType": "Basic", "z": [["a": 2, "b": 1]]])
        #expect(text(one.sorted) == #"{"resourceType":"Basic","id":"1","z":[{"a":2,"b":1}]}"#)
    }

    @Test func aTransactionHasARequestForEachEntry() {
        let bundle = JSONObject.transaction([
            .creating("Device", JSONObject(), fullURL: "urn:x", ifNoneExist: "identifier=1"),
            .putting("Task", id: "1", JSONObject(["status": "ready"]), etag: "2"),
            .entry("DELETE", "Flag/3"),
        ])
        let expected = [
            #"{"resourceType":"Bundle","type":"transaction","entry":["#,
            #"{"fullUrl":"urn:x","resource":{"resourceType":"Device"},"#,
            #""request":{"method":"POST","url":"Device","ifNoneExist":"identifier=1"}},"#,
            #"{"resource":{"resourceType":"Task","id":"1","status":"ready"},"#,
            #""request":{"method":"PUT","url":"Task/1","ifMatch":"2"}},"#,
            #"{"request":{"method":"DELETE","url":"Flag/3"}}]}"#,
        ]
        #expect(text(bundle) == expected.joined())
    }
}
