import CairnKit
import DocumentExchangeParser
import struct DocumentExchangeParser.Slot

/// XDS metadata as the resources of MHD (ITI TF-3, 4.5).
extension RegistryObject {
    /// Holds a slot that FHIR cannot express in full, so that a query returns it as it came.
    static let slotExtension = "urn:cairn:extension:xds-slot"

    /// Slots that follow from elements of the resource, or that the repository sets.
    private static let mappedSlots: Set = [
        "creationTime", "serviceStartTime", "serviceStopTime", "submissionTime", "languageCode",
        "hash", "size", "repositoryUniqueId", "URI",
    ]

    /// The members of its DocumentReference.
    func documentReference(content url: String, relations: [JSONObject], _ patient: JSONObject)
        throws -> JSONObject
    {
        guard let mimeType, !mimeType.isEmpty else { throw invalid("mimeType is missing.") }
        var contained: [JSONObject] = []
        let authors = self[.documentAuthor].compactMap { Self.author($0.slots, &contained) }
        let authenticator = slots["legalAuthenticator"].first.flatMap {
            Self.author([Slot(name: "authorPerson", values: [$0])], &contained)
        }
        let source = sourcePatient
        contained += source.map { [$0] } ?? []
        let attachment = JSONObject([
            "contentType": mimeType, "language": slots["languageCode"].first, "url": url,
            "size": try measure("size") { Int($0) },
            "hash": try measure("hash") { Hex.decode($0.lowercased()).map(Base64.encode) },
            "title": title, "creation": try time("creationTime"),
        ])
        let period = JSONObject([
            "start": try time("serviceStartTime"), "end": try time("serviceStopTime"),
        ])
        let context = JSONObject([
            "event": concepts(.eventCodeList), "period": period,
            "facilityType": concepts(.facilityTypeCode).first,
            "practiceSetting": concepts(.practiceSettingCode).first,
            "sourcePatientInfo": source.map { _ in JSONObject.reference("#patient") },
        ])
        let content = JSONObject(["attachment": attachment, "format": codings(.formatCode).first])
        let date = slots["creationTime"].first.flatMap(HL7Values.padded).flatMap(HL7Values.dateTime)
        return JSONObject([
            "contained": contained, "extension": keptSlots,
            "masterIdentifier": try uniqueID(.documentUniqueID), "identifier": entryUUID,
            "status": "current", "type": concepts(.typeCode).first,
            "category": concepts(.classCode), "subject": patient, "date": date, "author": authors,
            "authenticator": authenticator, "relatesTo": relations, "description": comments,
            "securityLabel": concepts(.confidentialityCode), "content": [content],
            "context": context,
        ])
    }

    /// The members of its List.
    func list(of members: [JSONObject], _ patient: JSONObject) throws -> JSONObject {
        guard let source = identifiers[.sourceID].map(OID.identifier) else {
            throw invalid("sourceId is missing.")
        }
        var contained: [JSONObject] = []
        let authors = self[.setAuthor]
        // List.source is one person. All authors stay in extensions.
        let first = authors.first { !$0.slots["authorPerson"].isEmpty }
        let author = first.flatMap { Self.author($0.slots, &contained, keepsSlots: false) }
        let sourceID = JSONObject(["system": source.system, "value": source.value])
        var extensions = [JSONObject(["url": MHD.sourceID, "valueIdentifier": sourceID])]
        extensions += concepts(.contentTypeCode).map {
            JSONObject(["url": MHD.designationType, "valueCodeableConcept": $0])
        }
        extensions += authors.map { Self.extensions($0.slots) }.filter { !$0.isEmpty }.map {
            JSONObject(["url": Self.authorExtension, "extension": $0])
        }
        let notes = [JSONObject(["text": comments])].filter { !$0.isEmptyJSON }
        return JSONObject([
            "contained": contained, "extension": extensions + keptSlots,
            "identifier": [try uniqueID(.setUniqueID)] + entryUUID, "status": "current",
            "mode": "working", "title": title,
            "code": JSONObject.concept(MHD.listTypes, "submissionset"), "subject": patient,
            "date": try time("submissionTime"), "source": author, "note": notes,
            "entry": members.map { JSONObject(["item": $0]) },
        ])
    }

    /// Holds the slots of one author of a SubmissionSet.
    static let authorExtension = "urn:cairn:extension:xds-author"

    func invalid(_ context: String) -> RegistryError {
        RegistryError(.registryMetadata, context, at: id)
    }

    /// A symbolic id holds only within its submission.
    private var entryUUID: [JSONObject] {
        id.hasPrefix(UUIDName.prefix) ? [.entryUUID(id.lowercased())] : []
    }

    private var keptSlots: [JSONObject] {
        Self.extensions(slots.filter { !Self.mappedSlots.contains($0.name) })
    }

    private static func extensions(_ slots: [Slot]) -> [JSONObject] {
        slots.filter { !$0.name.isEmpty && !$0.values.isEmpty }.map { slot in
            let parts = [("name", slot.name)] + slot.values.map { ("value", $0) }
            return JSONObject([
                "url": slotExtension,
                "extension": parts.map { JSONObject(["url": $0.0, "valueString": $0.1]) },
            ])
        }
    }

    private func uniqueID(_ scheme: Scheme) throws -> JSONObject {
        guard let text = identifiers[scheme], !text.isEmpty else {
            throw invalid("uniqueId is missing.")
        }
        let (system, value) = OID.identifier(text)
        return JSONObject(["use": "usual", "system": system, "value": value])
    }

    private func time(_ name: String) throws -> String? {
        guard let text = slots[name].first else { return nil }
        guard let time = HL7Values.dateTime(text) else {
            throw invalid("\(name) must be a time in UTC, as YYYY[MM[DD[hh[mm[ss]]]]].")
        }
        return time
    }

    private func measure<Value>(_ name: String, _ parse: (String) -> Value?) throws -> Value? {
        guard let text = slots[name].first else { return nil }
        guard let value = parse(text) else {
            throw RegistryError(.repositoryMetadata, "The \(name) is malformed.", at: id)
        }
        return value
    }

    private func codings(_ scheme: Scheme) -> [JSONObject] {
        self[scheme].filter { !$0.code.isEmpty }.map {
            JSONObject([
                "system": $0.slots["codingScheme"].first.map(OID.system), "code": $0.code,
                "display": $0.display,
            ])
        }
    }

    private func concepts(_ scheme: Scheme) -> [JSONObject] {
        codings(scheme).map { JSONObject(["coding": [$0]]) }
    }

    private var sourcePatient: JSONObject? {
        guard let id = slots["sourcePatientId"].first.flatMap(HL7Values.identifier) else {
            return nil
        }
        func field(_ number: Int) -> String {
            slots["sourcePatientInfo"].compactMap { $0.without("PID-\(number)|") }.first ?? ""
        }
        return JSONObject([
            "resourceType": "Patient", "id": "patient",
            "identifier": [JSONObject.identifier(id.system, id.value)],
            "name": HL7Values.name(field(5), family: 1),
            "gender": ["F": "female", "M": "male", "O": "other", "U": "unknown"][field(8)],
            "birthDate": HL7Values.dateTime(String(field(7).prefix(8))),
        ])
    }

    /// The Reference to an author, whose resources it adds to `contained`.
    private static func author(
        _ slots: [Slot], _ contained: inout [JSONObject], keepsSlots: Bool = true
    ) -> JSONObject? {
        func contain(_ type: String, _ members: JSONObject) -> JSONObject? {
            guard !members.isEmptyJSON else { return nil }
            let id = "author\(contained.count + 1)"
            contained.append(.resource(type, id: id, members))
            return .reference("#" + id)
        }
        let xcn = slots["authorPerson"].first ?? ""
        let number = HL7Values.component(xcn, 1)
        let authority = HL7Values.component(xcn, 9, 2)
        let identifier = JSONObject([
            "system": authority.isEmpty ? nil : OID.system(authority), "value": number,
        ])
        let person = contain(
            "Practitioner",
            JSONObject([
                "identifier": number.isEmpty ? [] : [identifier],
                "name": HL7Values.name(xcn, family: 2),
            ]))
        let institution = HL7Values.component(slots["authorInstitution"].first ?? "", 1)
        var target = person
        if keepsSlots || person != nil,
            let organization = contain("Organization", JSONObject(["name": institution]))
        {
            let role = JSONObject(["practitioner": person, "organization": organization])
            target = person == nil ? organization : contain("PractitionerRole", role)
        }
        var reference = JSONObject(["extension": keepsSlots ? extensions(slots) : []])
        reference.add(contentsOf: target ?? JSONObject([:]))
        return reference.isEmptyJSON ? nil : reference
    }
}
