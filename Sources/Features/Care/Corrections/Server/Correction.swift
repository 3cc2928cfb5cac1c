import CairnKit

/// The ways to correct a record. The raw values are in paths, the API and Provenances.
enum Correction: String, CaseIterable, Codable, Sendable {
    case amend, error, move

    /// The system of a Provenance's `activity` and tag, and of a request's `Task.code`.
    static let system = "urn:cairn:correction"

    /// What a button says.
    var action: String {
        switch self {
        case .amend: translatable("Amend")
        case .error: translatable("Mark as entered in error")
        case .move: translatable("Move to another patient")
        }
    }

    /// What has happened to the record.
    var outcome: String {
        switch self {
        case .amend: translatable("Amended")
        case .error: translatable("Marked as entered in error")
        case .move: translatable("Moved from another patient")
        }
    }

    /// Types whose `status` can say that they are entered in error.
    private static let withStatus: Set<String> = [
        "Appointment", "CarePlan", "CareTeam", "ClinicalImpression", "Communication", "Composition",
        "DiagnosticReport", "DocumentReference", "Encounter", "EpisodeOfCare",
        "FamilyMemberHistory", "Flag", "ImagingStudy", "Immunization", "Media",
        "MedicationAdministration", "MedicationDispense", "MedicationRequest",
        "MedicationStatement", "NutritionOrder", "Observation", "Procedure",
        "QuestionnaireResponse", "RiskAssessment", "ServiceRequest", "Specimen",
    ]
    /// Types with a `verificationStatus` instead, and its code system.
    private static let verified = [
        "AllergyIntolerance": "allergyintolerance-verification",
        "Condition": "condition-ver-status",
    ]
    /// What registration clerks may correct.
    private static let administrative: Set<String> = ["Appointment", "Encounter", "Patient"]

    /// The corrections that a type has.
    static func all(for type: String) -> [Correction] {
        if withStatus.contains(type) || verified[type] != nil || type == "Goal" { return allCases }
        return type == "Patient" ? [.amend] : []
    }

    /// Whether a caller's roles let them correct records of a type.
    static func isAllowed(_ caller: Caller, type: String) -> Bool {
        caller.roles.contains {
            Role.recordAuthors.contains($0)
                && ($0 != .registrationClerk || administrative.contains(type))
        }
    }

    /// The resource as entered in error. A clinical status must not remain (ait-2, con-4, con-5).
    static func retracted(_ resource: JSONView, type: String) -> JSONObject {
        let code = RecordStatus.enteredInError
        guard let system = verified[type] else {
            let name = type == "Goal" ? "lifecycleStatus" : "status"
            return resource.revised(without: [name, "docStatus"]).adding([name: code])
        }
        let abatement = resource.members.compactMap(\.key.string).filter {
            $0.hasPrefix("abatement")
        }
        let status = JSONObject.concept("http://terminology.hl7.org/CodeSystem/\(system)", code)
        return resource.revised(without: ["clinicalStatus", "verificationStatus"] + abatement)
            .adding(["verificationStatus": status])
    }

    /// The resource with the status of an amendment, where its type has one and it was final.
    ///
    /// - Parameter isAddition: whether everything that it said before still stands.
    static func amended(_ resource: JSONView, type: String, isAddition: Bool) -> JSONObject {
        let name = type == "DocumentReference" ? "docStatus" : "status"
        let status = resource[name]?.string ?? ""
        var next: String?
        switch type {
        case "DiagnosticReport", "Observation", "RiskAssessment":
            if ["final", "amended", "corrected", "appended"].contains(status) {
                next = isAddition && status != "corrected" ? "amended" : "corrected"
            }
        case "Composition", "DocumentReference", "QuestionnaireResponse":
            if ["final", "completed", ""].contains(status) { next = "amended" }
        default: break
        }
        return resource.revised(without: next == nil ? [] : [name]).adding([name: next])
    }
}

extension JSONView {
    /// A resource without some members, and without a generated narrative, which would go on
    /// saying what was corrected.
    func revised(without names: [String] = []) -> JSONObject {
        let isGenerated = self["text"]?["status"]?.string != "additional"
        return JSONObject(copying: self, without: Set(names + (isGenerated ? ["text"] : [])))
    }
}

extension RecordIndex {
    /// The Patient of a subject; `nil` if it is not here.
    func patient(ofSubject subject: Identifier?) throws -> VersionRow? {
        try subject.flatMap { try records(ofSubject: $0, type: "Patient").first { !$0.deleted } }
    }
}

extension IndexClause {
    /// Holds for records whose newest version is not older than a time, in ms since 1970.
    static func changed(sinceMs: UInt64) -> IndexClause {
        let ms = Int64(clamping: sinceMs)
        return .lastUpdated(anyOf: [DateMatch(.greaterOrEqual, lowMs: ms, highMs: ms)])
    }

    /// Holds for the Provenances of corrections.
    static var isCorrection: IndexClause {
        .token(parameter: "_tag", anyOf: [.system(Correction.system)])
    }
}
