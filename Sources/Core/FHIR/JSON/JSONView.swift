/// A read-only view of one value in a parsed JSON document, such as a FHIR resource or one of its
/// elements.
///
/// Accessors do not throw. A missing member or a value of another kind gives `nil` or an empty
/// sequence.
///
/// ```swift
/// let text = #"{"resourceType":"Patient","name":[{"family":"Okafor"}]}"#
/// let patient = try JSONDocument(parsing: text).root
/// let type = patient["resourceType"]?.string  // "Patient"
/// let families = patient["name"]?.elements.compactMap { $0["family"]?.string }  // ["Okafor"]
/// ```
///
/// A view is a reference to the document and an index, so it is cheap to copy and keeps the whole
/// document in memory. Looking up a member scans the object. Numbers keep their digits, since
/// precision is significant in FHIR.
///
/// For FHIR data types, use `reference`, `codings`, `quantity` and `period`. To write JSON, use
/// ``JSONObject``.
package struct JSONView: Sendable {
    /// The document that the value is part of.
    package let document: JSONDocument
    let index: Int

    init(document: JSONDocument, index: Int) {
        self.document = document
        self.index = index
    }

    var node: JSONNode { document.nodes[index] }

    /// The kind of value.
    package var kind: JSONKind { node.kind }

    /// The value's byte range in `document.bytes`, including a string's quotation marks.
    package var range: Range<Int> {
        let node = self.node
        return Int(node.start)..<Int(node.end)
    }

    /// The bytes of the value exactly as sent.
    package var rawBytes: ArraySlice<UInt8> { document.bytes[range] }

    /// The text of a string, unescaped; nil for other kinds.
    package var string: String? {
        let node = self.node
        guard node.kind == .string else { return nil }
        if node.escaped { return String(decoding: utf8, as: UTF8.self) }
        return document.bytes.withUnsafeBufferPointer {
            String(decoding: node.text(in: $0), as: UTF8.self)
        }
    }

    /// The unescaped UTF-8 of a string; empty for other kinds.
    package var utf8: ArraySlice<UInt8> {
        let node = self.node
        guard node.kind == .string else { return [] }
        let raw = document.bytes[Int(node.start) + 1..<Int(node.end) - 1]
        return node.escaped ? JSONText.unescape(raw)[...] : raw
    }

    /// The value of `true` and `false`; nil for other kinds.
    package var bool: Bool? {
        let node = self.node
        guard node.kind == .boolean else { return nil }
        return document.bytes[Int(node.start)] == UInt8(ascii: "t")
    }

    /// The digits of a number exactly as sent.
    package var numberText: String? {
        kind == .number ? String(decoding: rawBytes, as: UTF8.self) : nil
    }

    /// Whether this is a string of exactly this text.
    package func isString(_ text: StaticString) -> Bool {
        let node = self.node
        let length = text.utf8CodeUnitCount
        return node.mayHave(length) && node.kind == .string
            && hasText(UnsafeBufferPointer(start: text.utf8Start, count: length))
    }

    /// Compares a string that `mayHave` the text's length.
    ///
    /// Not inlined: most comparisons end at the length, and should not pay for its set-up.
    @inline(never)
    private func hasText(_ text: UnsafeBufferPointer<UInt8>) -> Bool {
        let node = self.node
        if node.escaped { return unescapes(to: text) }
        return document.bytes.withUnsafeBufferPointer { bytes in
            let own = node.text(in: bytes)
            return text.indices.allSatisfy { own[$0] == text[$0] }
        }
    }

    @inline(never)
    private func unescapes(to text: UnsafeBufferPointer<UInt8>) -> Bool { utf8.elementsEqual(text) }

    // MARK: Containers

    /// The value of the member of this name; nil where there is none, or this is no object.
    package subscript(key: String) -> JSONView? {
        var key = key
        return key.withUTF8 { value(ofKey: $0) }
    }

    func value(ofKey key: UnsafeBufferPointer<UInt8>) -> JSONView? {
        let found = document.nodes.withUnsafeBufferPointer { nodes -> Int? in
            guard nodes[index].kind == .object else { return nil }
            var at = index + 1
            let end = Int(nodes[index].next)
            while at < end {
                if nodes[at].mayHave(key.count),
                    JSONView(document: document, index: at).hasText(key)
                {
                    return at + 1
                }
                at = Int(nodes[at + 1].next)
            }
            return nil
        }
        return found.map { JSONView(document: document, index: $0) }
    }

    /// The members of an object in order; empty for other kinds.
    package var members: JSONMembers {
        JSONMembers(
            document: document, at: index + 1, end: kind == .object ? Int(node.next) : index + 1)
    }

    /// The elements of an array in order; empty for other kinds.
    package var elements: JSONElements {
        JSONElements(
            document: document, at: index + 1, end: kind == .array ? Int(node.next) : index + 1)
    }

    /// The elements of an array, or this value itself where it is no array.
    package var elementsOrSelf: JSONElements {
        kind == .array
            ? elements : JSONElements(document: document, at: index, end: Int(node.next))
    }
}

/// The members of an object, in document order.
package struct JSONMembers: Sequence, IteratorProtocol, Sendable {
    let document: JSONDocument
    var at: Int
    let end: Int

    /// The next member.
    package mutating func next() -> (key: JSONView, value: JSONView)? {
        guard at < end else { return nil }
        let key = JSONView(document: document, index: at)
        let value = JSONView(document: document, index: at + 1)
        at = Int(document.nodes[at + 1].next)
        return (key, value)
    }
}

/// The elements of an array, in document order.
package struct JSONElements: Sequence, IteratorProtocol, Sendable {
    let document: JSONDocument
    var at: Int
    let end: Int

    /// The next element.
    package mutating func next() -> JSONView? {
        guard at < end else { return nil }
        defer { at = Int(document.nodes[at].next) }
        return JSONView(document: document, index: at)
    }
}

extension JSONNode {
    /// The bytes between a string's quotation marks.
    func text(in source: UnsafeBufferPointer<UInt8>) -> UnsafeBufferPointer<UInt8> {
        UnsafeBufferPointer(rebasing: source[Int(start) + 1..<Int(end) - 1])
    }

    /// Whether the unescaped string could have this length in bytes.
    fileprivate func mayHave(_ length: Int) -> Bool { Int(end &- start) &- 2 == length || escaped }
}
