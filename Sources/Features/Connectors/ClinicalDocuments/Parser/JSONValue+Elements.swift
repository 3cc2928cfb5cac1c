import FHIR

/// Composing FHIR elements from parts that may be missing. Empty members and empty items of lists
/// are left out, as FHIR requires.
extension JSONValue {
    static func element(_ members: KeyValuePairs<String, (any FHIRConvertible)?>) -> JSONValue {
        let kept = members.compactMap { name, part in part?.fhir.map { (name: name, value: $0) } }
        return .object(JSONObject(members: kept))
    }

    var type: String { self["resourceType"]?.string ?? "" }

    /// The reference to whom a resource is about.
    var subject: JSONValue? { self["subject"] ?? self["patient"] ?? self["beneficiary"] }

    /// The name of an element, at any depth, that changes the meaning in a way that pages ignore.
    var modifier: String? {
        guard case .object(let object) = self else {
            guard case .array(let items) = self else { return nil }
            return items.compactMap(\.modifier).first
        }
        if type == "MedicationRequest", self["doNotPerform"] == .boolean(true) {
            return "doNotPerform"
        }
        return ["modifierExtension", "implicitRules"].first { self[$0] != nil }
            ?? object.members.compactMap(\.value.modifier).first
    }

    /// The codes of a CodeableConcept.
    var codes: [String] { self["coding"]?.items.compactMap { $0["code"]?.string } ?? [] }

    /// What a CodeableConcept is called.
    var label: String? {
        self["text"]?.string ?? self["coding"]?.items.compactMap { $0["display"]?.string }.first
    }

    /// Sets or removes a member of an object.
    mutating func set(_ name: String, _ value: (any FHIRConvertible)?) { self[name] = value?.fhir }

    /// An array or an object with each of its values changed.
    func mapValues(_ change: (JSONValue) -> JSONValue) -> JSONValue {
        switch self {
        case .array(let items): .array(items.map(change))
        case .object(let object):
            .object(JSONObject(members: object.members.map { ($0.name, change($0.value)) }))
        default: self
        }
    }

    /// The first reason why a write would refuse this resource.
    var problem: String? {
        guard let document = try? JSONDocument(parsing: sorted.bytes) else {
            return "it is too large"
        }
        return ResourceValidator().validate(document.root).first(where: \.isError)?.diagnostics
    }

    static func concept(_ system: String, _ code: String?, _ text: String? = nil) -> JSONValue? {
        code.map {
            let coding = JSONValue.element(["system": system, "code": $0, "display": text])
            return JSONValue.element(["coding": [coding], "text": text])
        }
    }

    /// A concept of one of HL7's code systems, such as `condition-clinical`.
    static func term(_ system: String, _ code: String?) -> JSONValue? {
        concept(CodeSystems.hl7 + system, code)
    }
}

/// What can be a member of an element.
protocol FHIRConvertible {
    /// `nil` if it is empty.
    var fhir: JSONValue? { get }
}

extension JSONValue: FHIRConvertible {
    var fhir: JSONValue? { isEmptyJSON ? nil : self }
}

extension String: FHIRConvertible {
    var fhir: JSONValue? { isEmpty ? nil : .string(self) }
}

extension Bool: FHIRConvertible {
    var fhir: JSONValue? { .boolean(self) }
}

extension Optional: FHIRConvertible where Wrapped: FHIRConvertible {
    var fhir: JSONValue? { flatMap { $0.fhir } }
}

extension Array: FHIRConvertible where Element: FHIRConvertible {
    var fhir: JSONValue? { JSONValue.array(compactMap { $0.fhir }).fhir }
}
