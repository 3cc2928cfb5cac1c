import CairnKit
import ClaimRules

/// The bill is the part of a Claim that the insurer keeps: parties, lines and amounts.
///
/// Diagnoses, procedures, notes and contained clinical resources are patient data like any cited
/// record. The insurer reads them only in its shared copy of the Claim.
extension JSONView {
    /// Types of records that are about no patient.
    static let directoryTypes: Set<String> = [
        "Endpoint", "HealthcareService", "InsurancePlan", "Location", "Organization",
        "Practitioner", "PractitionerRole",
    ]
    private static let billElements: Set<String> = [
        "billablePeriod", "created", "facility", "id", "identifier", "insurance", "insurer", "meta",
        "patient", "payee", "priority", "provider", "related", "resourceType", "status", "subType",
        "total", "type", "use",
    ]

    /// This Claim's bill. It adjudicates as the whole Claim does.
    var bill: JSONView {
        get throws {
            let bare = try bill(containing: [])
            guard self["contained"] != nil else { return bare }
            let named = bare.references
            return try bill(
                containing: items("contained").filter {
                    let type = $0.resourceType ?? ""
                    return (type == "Coverage" || Self.directoryTypes.contains(type))
                        && named.contains("#" + ($0["id"]?.string ?? ""))
                })
        }
    }

    private func bill(containing contained: [JSONView]) throws -> JSONView {
        let object = changing { name, value in
            switch name {
            case "contained": contained
            case "item":
                value.elements.map { line in
                    line.changing { name, value in
                        guard name == "encounter" else { return value }
                        return value.elements.map { $0.only("reference") }
                    }
                }
            case "patient" where value.identifiers.contains(where: { $0.person != nil }):
                value.changing { $0 == "identifier" ? nil : $1 }
            // These identify a service.
            case "prescription": value.only("reference", "identifier")
            case "procedure": value.elements.map { $0.only("sequence", "date") }
            case "extension":
                value.elements.filter { $0["url"]?.string == ClaimContent.drugExtension }
            case "supportingInfo": value.elements.compactMap(\.citedDispense)
            default: Self.billElements.contains(name) ? value : nil
            }
        }
        return try object.parsed()
    }

    /// An entry of `supportingInfo` that cites a dispense, without any words about it.
    private var citedDispense: JSONObject? {
        guard reference("valueReference")?.target?.typeName == "MedicationDispense" else {
            return nil
        }
        return changing { name, value in
            switch name {
            case "valueReference": value.only("reference")
            case "sequence", "category": value
            default: nil
            }
        }
    }

    private func only(_ names: String...) -> JSONObject {
        changing { names.contains($0) ? $1 : nil }
    }

    /// An object with its members in their order; `nil` leaves one out.
    func changing(_ change: (String, JSONView) -> (any JSONWritable)?) -> JSONObject {
        var object = JSONObject()
        for (key, value) in members {
            if let name = key.string { object.add(name, change(name, value)) }
        }
        return object
    }
}
