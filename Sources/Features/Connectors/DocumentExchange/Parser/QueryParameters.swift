package import FHIRXML
import ImagingParser

/// The parameters of a stored query (ITI TF-2, 3.18.4.1.2.3).
package struct QueryParameters {
    /// The values of one slot are alternatives, and all slots must match.
    private let slots: [Slot]

    private static let codes: [String: Scheme] = [
        "$XDSDocumentEntryClassCode": .classCode, "$XDSDocumentEntryTypeCode": .typeCode,
        "$XDSDocumentEntryPracticeSettingCode": .practiceSettingCode,
        "$XDSDocumentEntryHealthcareFacilityTypeCode": .facilityTypeCode,
        "$XDSDocumentEntryEventCodeList": .eventCodeList,
        "$XDSDocumentEntryConfidentialityCode": .confidentialityCode,
        "$XDSDocumentEntryFormatCode": .formatCode,
        "$XDSSubmissionSetContentType": .contentTypeCode,
    ]

    /// The slot that each pair of parameters bounds, by their name without `From` or `To`.
    private static let times = [
        "$XDSDocumentEntryCreationTime": "creationTime",
        "$XDSDocumentEntryServiceStartTime": "serviceStartTime",
        "$XDSDocumentEntryServiceStopTime": "serviceStopTime",
        "$XDSSubmissionSetSubmissionTime": "submissionTime",
    ]

    package init(_ query: XMLTree) throws {
        slots = try Slot.all(in: query).map { slot in
            let values = try slot.values.flatMap { try Self.values($0, of: slot.name) }
            guard values.count <= ExchangeLimits.valuesMax else {
                throw RegistryError(
                    .parameterNumber, "\(slot.name) has over \(ExchangeLimits.valuesMax) values.")
            }
            guard values.allSatisfy({ $0.unicodeScalars.count <= Slot.lengthMax }) else {
                throw RegistryError(
                    .registry, "A value of \(slot.name) has over \(Slot.lengthMax) characters.")
            }
            guard Self.bound(slot.name) == nil || values.allSatisfy({ HL7Values.padded($0) != nil })
            else {
                throw RegistryError(.registry, "\(slot.name) must be YYYY[MM[DD[hh[mm[ss]]]]].")
            }
            return Slot(name: slot.name, values: values)
        }.filter { !$0.values.isEmpty }
        guard slots.reduce(0, { $0 + $1.values.count }) <= ExchangeLimits.entriesMax else {
            throw RegistryError(
                .parameterNumber, "A query may have \(ExchangeLimits.entriesMax) values in all.")
        }
    }

    package subscript(name: String) -> [String] { slots[name] }

    /// The values of a parameter that must have some.
    package func required(_ name: String) throws -> [String] {
        guard !self[name].isEmpty else {
            throw RegistryError(.missingParameter, "The parameter \(name) is required.")
        }
        return self[name]
    }

    /// The value of a parameter that must have exactly one.
    package func single(_ name: String) throws -> String {
        guard try required(name).count == 1 else {
            throw RegistryError(.parameterNumber, "The parameter \(name) takes one value.")
        }
        return self[name][0]
    }

    /// Whether an object satisfies the parameters for its kind. ITI-18 says to ignore the others.
    package func admit(_ object: RegistryObject) -> Bool {
        let kind = object.isDocument ? "$XDSDocumentEntry" : "$XDSSubmissionSet"
        return slots.filter { $0.name.hasPrefix(kind) }.allSatisfy { slot in
            slot.values.contains { Self.matches(object, slot.name, $0) }
        }
    }

    private static func matches(_ object: RegistryObject, _ name: String, _ value: String) -> Bool {
        if let scheme = codes[name] {
            let code = HL7Values.component(value, 1)
            let system = HL7Values.component(value, 3)
            return object[scheme].contains {
                $0.code == code
                    && (system.isEmpty
                        || $0.slots["codingScheme"].map(OID.system).contains(OID.system(system)))
            }
        }
        if let (slot, isLower) = bound(name) {
            // An object without this time is not ruled out by it.
            guard let time = object.slots[slot].first.flatMap(HL7Values.padded),
                let limit = HL7Values.padded(value)
            else { return true }
            return isLower ? limit <= time : time < limit
        }
        switch name {
        case "$XDSDocumentEntryStatus", "$XDSSubmissionSetStatus": return object.status == value
        case "$XDSDocumentEntryType": return value == Scheme.stableDocument.urn
        case "$XDSSubmissionSetSourceId": return object.identifiers[.sourceID] == value
        case "$XDSDocumentEntryReferenceIdList":
            return object.slots["urn:ihe:iti:xds:2013:referenceIdList"].contains(value)
        case "$XDSDocumentEntryAuthorPerson", "$XDSSubmissionSetAuthorPerson":
            return object[object.isDocument ? .documentAuthor : .setAuthor]
                .flatMap { $0.slots["authorPerson"] }
                .contains { AttributeMatch.glob(Array($0), Array(value), any: "%", one: "_") }
        default: return true
        }
    }

    private static func bound(_ name: String) -> (slot: String, isLower: Bool)? {
        if name.hasSuffix("From") { return times[String(name.dropLast(4))].map { ($0, true) } }
        return name.hasSuffix("To") ? times[String(name.dropLast(2))].map { ($0, false) } : nil
    }

    /// Reads `'text'`, a number, or a list of these in parentheses. A quote in a text is doubled.
    private static func values(_ text: String, of name: String) throws -> [String] {
        var values = [String]()
        var value = ""
        var isQuoted = false
        var previous = Character(" ")
        for character in text + "," {
            if character == "'" {
                if !isQuoted, previous == "'" { value.append(character) }
                isQuoted.toggle()
            } else if !isQuoted, character == "," {
                if !value.isEmpty { values.append(value) }
                value = ""
            } else if isQuoted || !(character.isWhitespace || "()".contains(character)) {
                value.append(character)
            }
            previous = character
        }
        guard !isQuoted else { throw RegistryError(.registry, "\(name) has an unclosed quote.") }
        return values
    }
}
