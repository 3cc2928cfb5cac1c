import CairnKit

/// One of this member's Patients, and the writes that give or end online access to it.
struct PatientChart {
    let row: VersionRow
    let json: JSONView

    /// The relationship codes that make a RelatedPerson a guardian.
    static var relationships: [(value: String, label: String)] {
        [
            (value: "PRN", label: localized("Parent")),
            (value: "GUARD", label: localized("Legal guardian")),
            (value: "HPOWATT", label: localized("Holder of a power of attorney")),
        ]
    }

    init(_ stored: StoredVersion) throws {
        guard stored.sidecar.origin == nil else {
            throw NodeError(
                .conflict, translatable("this chart is a copy from another member"),
                hint: translatable("register the patient here, or ask that member to invite them"))
        }
        row = stored.row
        json = try stored.parsed()
    }

    var path: String { "/patients/\(row.fhirID)/accounts" }
    /// `nil` unless the day is known.
    var birthDate: String? {
        json["birthDate"]?.string.flatMap { $0.count == "2000-01-01".count ? $0 : nil }
    }

    func requireLiving(_ access: AccessControl) throws {
        guard try access.isDeceased(row.record) else { return }
        throw NodeError(
            .conflict, translatable("this patient is recorded as deceased"),
            hint: translatable("check that this is the right chart"))
    }

    /// The name and the date of birth.
    var title: String {
        let name = json["name"]?.humanName ?? row.reference
        return json["birthDate"]?.string.map { localized("\(name) (born \($0))") } ?? name
    }

    /// The transaction entry that opens the chart to an invited patient or guardian.
    func linking(_ invitation: Invitation) -> JSONObject {
        let person = invitation.guardian?.account ?? invitation.account ?? invitation.person
        let identifier = JSONObject.identifier(Records.personSystem, "\(person)")
        guard let guardian = invitation.guardian else {
            return identified(by: identifiers { $0 == nil } + [identifier])
        }
        let hidden = guardian.hidesSensitive ? Sensitivity.allCases : []
        let scope =
            hidden.map { JSONObject(["url": "except", "valueCode": $0.rawValue]) }
            + (guardian.isReadOnly ? [JSONObject(["url": "acts", "valueCode": "read"])] : [])
        let system = "http://terminology.hl7.org/CodeSystem/v3-RoleCode"
        let members = JSONObject([
            "extension": scope.isEmpty
                ? nil : [JSONObject(["url": "urn:cairn:guardian-scope", "extension": scope])],
            "identifier": [identifier], "active": true,
            "patient": JSONObject.reference(row.reference),
            "relationship": [JSONObject.concept(system, guardian.relationship)],
            "name": [JSONObject(["text": guardian.name])],
            "telecom": invitation.email.map { [JSONObject(["system": "email", "value": $0])] },
            "period": JSONObject(["end": guardian.until]),
        ])
        return .creating("RelatedPerson", members)
    }

    /// The transaction entry that closes the chart to the patient's own account.
    func unlinking(_ person: Identifier) -> JSONObject {
        identified(by: identifiers { $0 != person })
    }

    private func identifiers(keeping isKept: (Identifier?) -> Bool) -> [JSONObject] {
        (json["identifier"].map { Array($0.elements) } ?? []).filter {
            let isPerson = $0["system"]?.string == Records.personSystem
            return isKept(isPerson ? $0["value"]?.string.flatMap { Identifier(hex: $0) } : nil)
        }.map { JSONObject(copying: $0) }
    }

    private func identified(by identifiers: [JSONObject]) -> JSONObject {
        .updating(row.reference, with: json.setting(["identifier": identifiers]), etag: row.etag)
    }
}

extension JSONView {
    /// The current mail address of a Patient, RelatedPerson or Practitioner.
    var email: String? {
        self["telecom"]?.elements.first {
            $0["system"]?.string == "email" && $0["use"]?.string != "old"
        }?["value"]?.string
    }
}
