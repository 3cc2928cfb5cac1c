import CairnKit

/// A JSON-LD `@context`, which gives the prefixes of extensions their meaning. Remote contexts are
/// passed on and never fetched.
struct LinkedDataContext: Sendable {
    static let standard = "https://ref.gs1.org/standards/epcis/2.0.0/epcis-context.jsonld"
    /// Every batch of a document repeats its context; real ones have a few hundred bytes.
    static let bytesMax = 32 * 1024
    /// Contexts are merged element by element; real ones have a handful.
    static let itemsMax = 100

    /// Each URI or object once, as canonical JSON.
    private(set) var items: [[UInt8]] = []
    /// The canonical JSON that defines each term.
    private var definitions: [String: [UInt8]] = [:]
    private var namespaces = ["cbvmda": "urn:epcglobal:cbv:mda:"]

    init() {}

    init(_ context: JSONView?) throws(Violation) {
        guard let context else { return }
        guard context.range.count <= Self.bytesMax, Array(context.elements).count <= Self.itemsMax
        else {
            throw Violation("expected at most \(Self.itemsMax) elements and \(Self.bytesMax) bytes")
                .within("@context")
        }
        for item in context.elementsOrSelf {
            guard item.kind == .object || URIText.isValid(item.utf8) else {
                throw Violation("expected a URI, an object, or an array of them").within("@context")
            }
            let bytes = Self.canonical(item)
            guard !items.contains(bytes) else {
                throw Violation("repeats an earlier element of the list").within("@context")
            }
            items.append(bytes)
            for (key, value) in item.members {
                guard let term = key.string else { continue }
                definitions[term] = Self.canonical(value)
                namespaces[term] = value.string ?? value["@id"]?.string
            }
        }
    }

    /// A key with its prefix replaced by the namespace.
    func expanded(_ key: String) -> String {
        guard let colon = key.utf8.firstIndex(of: UInt8(ascii: ":")),
            let namespace = namespaces[String(key[..<colon])]
        else { return key }
        return namespace + key[colon...].dropFirst()
    }

    /// Whether both can stand in one document without changing what a term means.
    func agrees(with other: LinkedDataContext) -> Bool {
        other.definitions.allSatisfy { definitions[$0.key] ?? $0.value == $0.value }
    }

    /// With another context after it, whose definitions prevail.
    func adding(_ other: LinkedDataContext) -> LinkedDataContext {
        var both = self
        if agrees(with: other) {
            both.items += other.items.filter { !items.contains($0) }
        } else {
            both.items = items.filter { !other.items.contains($0) } + other.items
        }
        both.definitions.merge(other.definitions) { _, later in later }
        for term in other.definitions.keys { both.namespaces[term] = other.namespaces[term] }
        return both
    }

    /// The context within an event, which may have one of its own.
    func applied(to event: JSONView) -> LinkedDataContext {
        event["@context"].flatMap { try? LinkedDataContext($0) }.map(adding) ?? self
    }

    /// Writes it as an array.
    ///
    /// - Parameter isOutermost: whether to begin with the standard's context.
    func write(to writer: inout JSONWriter, isOutermost: Bool = false) {
        let standard = Array("\"\(Self.standard)\"".utf8)
        writer.beginArray()
        if isOutermost { writer.raw(standard) }
        for item in items where item != standard { writer.raw(item) }
        writer.endArray()
    }

    private static func canonical(_ value: JSONView) -> [UInt8] {
        var writer = JSONWriter()
        Shape.compact(value, to: &writer) { $0 }
        return writer.bytes
    }
}
