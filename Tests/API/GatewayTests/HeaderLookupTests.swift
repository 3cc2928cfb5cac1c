import HTTPKit
import HTTPTypes
import Testing

struct HeaderLookupTests {
    @Test func repeatedFieldsAreJoinedAndReplaced() {
        var fields: HTTPFields = [.accept: "a", .cookie: "b", .accept: "c", .cookie: "d", .via: ""]
        let names: [HTTPField.Name] = [.own("ACCEPT"), .cookie, .via, .origin]
        #expect(names.map(fields.value) == ["a, c", "b; d", "", nil])
        for name in names { fields.set(HTTPField(name: name, value: "x")) }
        #expect(fields.map(\.value) == ["x", "x", "x", "x"])
    }
}
