package import FHIR

/// A value in a resource that the server composes.
package protocol JSONWritable {
    /// Whether FHIR requires that it is left out.
    var isEmptyJSON: Bool { get }
    /// Appends the value.
    func write(to writer: inout JSONWriter)
}

/// A JSON object with members in order. As FHIR requires, `nil` and empty members are left out.
package struct JSONObject: JSONWritable {
    private var members: [(name: String, value: any JSONWritable)] = []

    /// The members, in the order of the literal.
    package init(_ members: KeyValuePairs<String, (any JSONWritable)?>) {
        for (name, value) in members { add(name, value) }
    }

    /// Appends a member.
    package mutating func add(_ name: String, _ value: (any JSONWritable)?) {
        if let value, !value.isEmptyJSON { members.append((name, value)) }
    }

    /// Appends the members of another object.
    package mutating func add(contentsOf other: JSONObject) { members += other.members }

    /// The object as JSON text.
    package var bytes: [UInt8] {
        var writer = JSONWriter()
        write(to: &writer)
        return writer.bytes
    }

    package var isEmptyJSON: Bool { members.isEmpty }

    package func write(to writer: inout JSONWriter) {
        writer.beginObject()
        for (name, value) in members {
            writer.key(name)
            value.write(to: &writer)
        }
        writer.endObject()
    }
}

extension String: JSONWritable {
    package var isEmptyJSON: Bool { isEmpty }
    package func write(to writer: inout JSONWriter) { writer.string(self) }
}

extension Int: JSONWritable {
    package var isEmptyJSON: Bool { false }
    package func write(to writer: inout JSONWriter) { writer.integer(self) }
}

extension Bool: JSONWritable {
    package var isEmptyJSON: Bool { false }
    package func write(to writer: inout JSONWriter) { writer.boolean(self) }
}

extension JSONView: JSONWritable {
    package var isEmptyJSON: Bool { false }
    package func write(to writer: inout JSONWriter) { writer.raw(rawBytes) }

    /// The items of a repeating element; empty where it is absent.
    package func items(_ name: String) -> [JSONView] {
        self[name].map { Array($0.elementsOrSelf) } ?? []
    }

    /// The `value[x]` element, with its name.
    package var choiceValue: (name: String, value: JSONView)? {
        members.first { $0.key.utf8.starts(with: "value".utf8) }
            .map { ($0.key.string ?? "", $0.value) }
    }

    /// A string, number or boolean as text; `nil` for other kinds.
    package var scalarText: String? { string ?? numberText ?? bool.map { String($0) } }
}

extension Array: JSONWritable where Element: JSONWritable {
    package var isEmptyJSON: Bool { isEmpty }

    package func write(to writer: inout JSONWriter) {
        writer.beginArray()
        for element in self { element.write(to: &writer) }
        writer.endArray()
    }
}
