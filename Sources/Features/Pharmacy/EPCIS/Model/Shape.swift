import CairnKit

/// What is wrong with a document, and where. It names fields and never quotes values.
struct Violation: Error, CustomStringConvertible {
    var path = ""
    let reason: String

    init(_ reason: String) { self.reason = reason }

    var description: String { path.isEmpty ? reason : "\(path): \(reason)" }

    /// The same, seen from the object or array that contains the place.
    func within(_ step: String) -> Violation {
        var outer = self
        outer.path = step + (path.isEmpty || path.hasPrefix("[") ? "" : ".") + path
        return outer
    }
}

/// The form that a JSON value must have.
indirect enum Shape: Sendable {
    case anything, uri, time, number, boolean
    case text(String, @Sendable (ArraySlice<UInt8>) -> Bool)
    case term(Vocabulary)
    case list(Shape, isNonEmpty: Bool = false, isUnique: Bool = false)
    /// A list, or one element in its place.
    case oneOrMore(Shape)
    case object([String: Shape], required: [String] = [], others: Others = .namespaced)
    /// Left out of the copy.
    case dropped

    /// Which members an object may have beside the known ones.
    enum Others { case refused, namespaced, any }

    /// Most bytes of an unknown name that a message repeats.
    private static let nameBytesMax = 60

    /// Checks a value and writes it without white space. Numbers and strings keep their bytes.
    func copy(_ value: JSONView, to writer: inout JSONWriter) throws(Violation) {
        switch self {
        case .dropped: return
        case .anything: return Shape.compact(value, to: &writer)
        case .uri:
            guard URIText.isValid(value.utf8) else {
                throw Violation("expected a URI, with special characters percent-encoded")
            }
        case .time:
            guard value.timeMs != nil else {
                throw Violation("expected a time with its zone, such as 2026-03-01T09:30:00Z")
            }
        case .number: guard value.kind == .number else { throw Violation("expected a number") }
        case .boolean:
            guard value.kind == .boolean else { throw Violation("expected true or false") }
        case .text(let expected, let isValid):
            guard value.kind == .string, isValid(value.utf8) else {
                throw Violation("expected \(expected)")
            }
        case .term(let vocabulary):
            guard let term = value.string.flatMap(vocabulary.admitted) else {
                throw Violation("expected a term of the standard vocabulary, or a URI of your own")
            }
            return writer.string(term)
        case .oneOrMore(let element):
            return try (value.kind == .array ? .list(element) : element).copy(value, to: &writer)
        case .list(let element, let isNonEmpty, let isUnique):
            guard value.kind == .array else { throw Violation("expected an array") }
            if isNonEmpty, !value.hasElements { throw Violation("expected at least one element") }
            return try element.copy(elementsOf: value, isUnique: isUnique, to: &writer)
        case .object(let members, let required, let others):
            guard value.kind == .object else { throw Violation("expected an object") }
            for name in required where value[name] == nil { throw Violation("\(name) is missing") }
            return try Shape.copy(membersOf: value, members, others, to: &writer)
        }
        writer.raw(value.rawBytes)
    }

    private func copy(
        elementsOf list: JSONView, isUnique: Bool, to writer: inout JSONWriter
    ) throws(Violation) {
        var seen = Set<String>()
        writer.beginArray()
        for (index, element) in list.elements.enumerated() {
            do throws(Violation) {
                try copy(element, to: &writer)
                guard isUnique else { continue }
                var text = element.string ?? ""
                if case .term(let vocabulary) = self { text = vocabulary.shortName(text) }
                guard seen.insert(text).inserted else {
                    throw Violation("repeats an earlier element of the list")
                }
            } catch {
                throw error.within("[\(index)]")
            }
        }
        writer.endArray()
    }

    private static func copy(
        membersOf object: JSONView, _ known: [String: Shape], _ others: Others,
        to writer: inout JSONWriter
    ) throws(Violation) {
        writer.beginObject()
        for (key, value) in object.members {
            let name = key.string ?? ""
            let shape = known[name]
            if case .dropped? = shape { continue }
            guard
                shape != nil || others == .any || others == .namespaced && URIText.isValid(key.utf8)
            else {
                let shown = String(decoding: key.utf8.prefix(nameBytesMax), as: UTF8.self)
                let advice = others == .refused ? "" : "; an extension needs a namespace prefix"
                throw Violation("unknown field \"\(shown)\"\(advice)")
            }
            writer.key(name)
            do {
                try (shape ?? .anything).copy(value, to: &writer)
            } catch {
                throw error.within(name)
            }
        }
        writer.endObject()
    }

    /// Writes any value without white space.
    ///
    /// - Parameter naming: makes it canonical: keys are replaced by these names and sorted, and
    ///   strings escaped in one way.
    static func compact(
        _ value: JSONView, to writer: inout JSONWriter, naming: ((String) -> String?)? = nil
    ) {
        switch value.kind {
        case .object:
            var members = value.members.compactMap { key, value in
                key.string.flatMap(naming ?? { $0 }).map { (name: $0, value: value) }
            }
            if naming != nil { members.sort { $0.name < $1.name } }
            writer.beginObject()
            for member in members {
                writer.key(member.name)
                compact(member.value, to: &writer, naming: naming)
            }
            writer.endObject()
        case .array:
            writer.beginArray()
            for element in value.elements { compact(element, to: &writer, naming: naming) }
            writer.endArray()
        case .string where naming != nil && value.rawBytes.contains(UInt8(ascii: "\\")):
            writer.string(value.string ?? "")
        default: writer.raw(value.rawBytes)
        }
    }
}

extension JSONView {
    var hasElements: Bool { elements.contains { _ in true } }
}
