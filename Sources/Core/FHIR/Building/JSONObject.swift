/// A JSON object under construction, such as a FHIR resource, whose members keep their order.
///
/// As FHIR requires, members that are `nil` or an empty string, array or object are left out, so
/// optional elements need no `if`. ``JSONValue/keeping(_:)`` keeps an empty one.
///
/// ```swift
/// var patient = JSONObject(["resourceType": "Patient", "active": true, "gender": nil])
/// patient.add("name", [JSONObject(["family": "Okafor"])])
/// let body = patient.bytes
/// // {"resourceType":"Patient","active":true,"name":[{"family":"Okafor"}]}
/// ```
///
/// `add` does not check for a duplicate name; use the subscript to replace a member. To read JSON,
/// use ``JSONView``, and to change a parsed object, ``JSONView/setting(_:)``.
package struct JSONObject: JSONWritable, Equatable {
    /// The members, in the order in which they are written.
    package private(set) var members: [(name: String, value: JSONValue)]

    /// An object of exactly these members, empty ones included.
    package init(members: [(name: String, value: JSONValue)] = []) { self.members = members }

    /// The members, in the order of the literal.
    package init(_ members: KeyValuePairs<String, (any JSONWritable)?>) {
        self.init()
        for (name, value) in members { add(name, value) }
    }

    /// The members of a parsed object, byte for byte, except those named.
    package init(copying object: JSONView, without omitted: Set<String> = []) {
        self.init()
        for (key, value) in object.members {
            if let name = key.string, !omitted.contains(name) { add(name, value) }
        }
    }

    /// Appends a member.
    package mutating func add(_ name: String, _ value: (any JSONWritable)?) {
        if let value, !value.isEmptyJSON { members.append((name, value.jsonValue)) }
    }

    /// Appends the members of another object.
    package mutating func add(contentsOf other: JSONObject) { members += other.members }

    /// The object with more members at its end.
    package func adding(_ more: KeyValuePairs<String, (any JSONWritable)?>) -> JSONObject {
        JSONObject(members: members + JSONObject(more).members)
    }

    /// A member. Assigning replaces it in place or appends it; `nil` or an empty value removes it.
    package subscript(name: String) -> JSONValue? {
        get { members.first { $0.name == name }?.value }
        set {
            guard let place = members.firstIndex(where: { $0.name == name }) else {
                return add(name, newValue)
            }
            if let newValue, !newValue.isEmptyJSON {
                members[place].value = newValue
            } else {
                members.remove(at: place)
            }
        }
    }

    /// The object as compact JSON text.
    package var bytes: [UInt8] { jsonValue.bytes }

    /// The object as parsed JSON, for code that reads a ``JSONView``.
    package func parsed() throws(JSONError) -> JSONView { try JSONDocument(parsing: bytes).root }

    /// Objects are equal if they have the same members, in any order.
    package static func == (left: JSONObject, right: JSONObject) -> Bool {
        left.members.count == right.members.count
            && left.members.allSatisfy { right[$0.name] == $0.value }
    }

    package var isEmptyJSON: Bool { members.isEmpty }
    package var jsonValue: JSONValue { .object(self) }

    package func write(to writer: inout JSONWriter) {
        writer.beginObject()
        for (name, value) in members {
            writer.key(name)
            value.write(to: &writer)
        }
        writer.endObject()
    }
}

extension JSONView {
    /// This object with members replaced, or removed by `nil`. Changed members move to the end.
    package func setting(_ changes: KeyValuePairs<String, (any JSONWritable)?>) -> JSONObject {
        JSONObject(copying: self, without: Set(changes.map(\.key))).adding(changes)
    }
}
