/// A value that can be a member of a ``JSONObject``.
package protocol JSONWritable: Sendable {
    /// Whether an object leaves the value out, as FHIR requires of empty values. False by default.
    var isEmptyJSON: Bool { get }
    /// The value as a tree. By default it is the text that `write(to:)` appends.
    var jsonValue: JSONValue { get }
    /// Appends the value.
    func write(to writer: inout JSONWriter)
}

extension JSONWritable {
    package var isEmptyJSON: Bool { false }

    package var jsonValue: JSONValue {
        var writer = JSONWriter(capacityBytes: 0)
        write(to: &writer)
        return .raw(writer.bytes[...])
    }
}

extension String: JSONWritable {
    package var isEmptyJSON: Bool { isEmpty }
    package var jsonValue: JSONValue { .string(self) }
    package func write(to writer: inout JSONWriter) { writer.string(self) }
}

extension Bool: JSONWritable {
    package var jsonValue: JSONValue { .boolean(self) }
    package func write(to writer: inout JSONWriter) { writer.boolean(self) }
}

extension JSONWritable where Self: BinaryInteger {
    package var jsonValue: JSONValue { .number(String(self)) }
    package func write(to writer: inout JSONWriter) { writer.raw(String(self).utf8) }
}

extension Int: JSONWritable {}
extension Int64: JSONWritable {}
extension UInt64: JSONWritable {}

extension JSONView: JSONWritable {
    package var jsonValue: JSONValue { .raw(rawBytes) }
    package func write(to writer: inout JSONWriter) { writer.raw(rawBytes) }
}

extension Array: JSONWritable where Element: JSONWritable {
    package var isEmptyJSON: Bool { isEmpty }
    package var jsonValue: JSONValue { .array(map { $0.jsonValue }) }

    package func write(to writer: inout JSONWriter) {
        writer.beginArray()
        for element in self { element.write(to: &writer) }
        writer.endArray()
    }
}
