import FHIR

/// FHIR JSON that can be composed and changed. Empty members are left out, as FHIR requires.
package enum FHIRValue: Sendable, Equatable {
    case string(String)
    /// A number with its digits, a boolean or `null`.
    case literal(String)
    case array([FHIRValue])
    case object([String: FHIRValue])

    init(_ members: KeyValuePairs<String, (any FHIRConvertible)?>) {
        self = .object([:])
        for (name, value) in members { set(name, value) }
    }

    init(parsed view: JSONView) {
        switch view.kind {
        case .string: self = .string(view.string ?? "")
        case .array: self = .array(view.elements.map(FHIRValue.init(parsed:)))
        case .object:
            let members = view.members.map { ($0.key.string ?? "", FHIRValue(parsed: $0.value)) }
            self = .object(Dictionary(members) { first, _ in first })
        default: self = .literal(String(decoding: view.rawBytes, as: UTF8.self))
        }
    }

    subscript(name: String) -> FHIRValue? {
        if case .object(let members) = self { members[name] } else { nil }
    }

    var string: String? { if case .string(let text) = self { text } else { nil } }
    var items: [FHIRValue] { if case .array(let items) = self { items } else { [] } }
    var type: String { self["resourceType"]?.string ?? "" }

    /// The codes of a CodeableConcept.
    var codes: [String] { self["coding"]?.items.compactMap { $0["code"]?.string } ?? [] }

    /// What a CodeableConcept is called.
    var label: String? {
        self["text"]?.string ?? self["coding"]?.items.compactMap { $0["display"]?.string }.first
    }

    /// Sets or removes a member of an object.
    mutating func set(_ name: String, _ value: (any FHIRConvertible)?) {
        guard case .object(var members) = self else { return }
        members[name] = value?.fhir
        self = .object(members)
    }

    /// Compact JSON. Members are sorted, so equal values have equal bytes.
    package var bytes: [UInt8] {
        var writer = JSONWriter()
        write(to: &writer)
        return writer.bytes
    }

    private func write(to writer: inout JSONWriter) {
        switch self {
        case .string(let text): writer.string(text)
        case .literal(let text): writer.raw(text.utf8)
        case .array(let items):
            writer.beginArray()
            for item in items { item.write(to: &writer) }
            writer.endArray()
        case .object(let members):
            writer.beginObject()
            let first = "resourceType"
            for name in members.keys.sorted(by: { $1 != first && ($0 == first || $0 < $1) }) {
                writer.key(name)
                members[name]?.write(to: &writer)
            }
            writer.endObject()
        }
    }

    /// The first reason why a write would refuse this resource.
    var problem: String? {
        guard let document = try? JSONDocument(parsing: bytes) else { return "it is too large" }
        return ResourceValidator().validate(document.root).first(where: \.isError)?.diagnostics
    }

    static func concept(_ system: String, _ code: String?, _ text: String? = nil) -> FHIRValue? {
        code.map {
            let coding = FHIRValue(["system": system, "code": $0, "display": text])
            return FHIRValue(["coding": [coding], "text": text])
        }
    }

    /// A concept of one of HL7's code systems, such as `condition-clinical`.
    static func term(_ system: String, _ code: String?) -> FHIRValue? {
        concept(CodeSystems.hl7 + system, code)
    }
}

/// What can be a member of a `FHIRValue`.
protocol FHIRConvertible {
    /// `nil` if it is empty.
    var fhir: FHIRValue? { get }
}

extension FHIRValue: FHIRConvertible {
    var fhir: FHIRValue? { self == .object([:]) || self == .array([]) ? nil : self }
}

extension String: FHIRConvertible {
    var fhir: FHIRValue? { isEmpty ? nil : .string(self) }
}

extension Bool: FHIRConvertible {
    var fhir: FHIRValue? { .literal(String(self)) }
}

extension Optional: FHIRConvertible where Wrapped: FHIRConvertible {
    var fhir: FHIRValue? { flatMap { $0.fhir } }
}

extension Array: FHIRConvertible where Element: FHIRConvertible {
    var fhir: FHIRValue? { FHIRValue.array(compactMap { $0.fhir }).fhir }
}
