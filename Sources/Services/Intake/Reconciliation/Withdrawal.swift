package import FHIR

/// Why a sender no longer states a record. Each resource type has its own status for that.
package enum Withdrawal: String, Sendable {
    /// It was called off.
    case cancelled
    /// It was wrong.
    case retracted
    /// The sender's newest list lacks it.
    case unlisted
    /// Another record takes its place.
    case replaced

    /// The elements that a withdrawal may change.
    static let elements = ["clinicalStatus", "lifecycleStatus", "status", "verificationStatus"]

    private static let error = RecordStatus.enteredInError
    private static let terms = "http://terminology.hl7.org/CodeSystem/"
    private static let systems = [
        "AllergyIntolerance": ("allergyintolerance-clinical", "allergyintolerance-verification"),
        "Condition": ("condition-clinical", "condition-ver-status"),
    ]
    /// Any other type is entered in error.
    private static let statuses: [Withdrawal: [String: String]] = [
        .cancelled: [
            "Appointment": "cancelled", "Coverage": "cancelled", "DiagnosticReport": "cancelled",
            "Encounter": "cancelled", "ImagingStudy": "cancelled", "MedicationRequest": "cancelled",
            "Observation": "cancelled", "ServiceRequest": "revoked",
        ],
        .unlisted: [
            "Coverage": "cancelled", "Device": "inactive", "MedicationRequest": "stopped",
            "MedicationStatement": "stopped", "ServiceRequest": "revoked",
        ],
        .replaced: ["DocumentReference": "superseded"],
    ]
    /// A list need not repeat what is over.
    private static let ended: Set<String?> = [
        "cancelled", "completed", "not-taken", "refuted", "remission", "resolved",
    ]

    /// A resource with the status that says so.
    package func applied(to resource: JSONValue) -> JSONValue {
        let type = resource["resourceType"]?.string ?? ""
        let codes = Self.elements.map { resource[$0]?.string ?? resource[$0]?.firstCode }
        guard !codes.contains(Self.error), self != .unlisted || Self.ended.isDisjoint(with: codes)
        else { return resource }
        var resource = resource
        func concept(_ system: String, _ code: String) -> JSONValue {
            ["coding": [["system": .string(Self.terms + system), "code": .string(code)]]]
        }
        if let (clinical, verification) = Self.systems[type] {
            // As inactive, a diagnosis that was dropped from a visit would enter the history.
            if self == .unlisted, !resource.isVisitDiagnosis {
                resource["clinicalStatus"] = concept(clinical, "inactive")
            } else {
                resource["verificationStatus"] = concept(verification, Self.error)
            }
        } else if let name = ["status", "lifecycleStatus"].first(where: {
            TypeLayout(resourceType: type)?.element(named: $0) != nil
        }) {
            resource[name] = .string(Self.statuses[self]?[type] ?? Self.error)
        }
        return Self.consistent(resource)
    }

    /// What was entered in error has no clinical status (ait-2, con-4 and con-5).
    static func consistent(_ resource: JSONValue) -> JSONValue {
        guard resource["verificationStatus"]?.firstCode == error else { return resource }
        let kept = resource.pairs.filter {
            $0.name != "clinicalStatus" && !$0.name.hasPrefix("abatement")
        }
        return .object(JSONObject(members: kept))
    }
}

extension JSONValue {
    /// The members of an object.
    var pairs: [(name: String, value: JSONValue)] {
        if case .object(let object) = self { object.members } else { [] }
    }

    /// The code of a CodeableConcept's first coding.
    package var firstCode: String? { self["coding"]?.items.first?["code"]?.string }

    /// Whether a Condition is a diagnosis of one visit, and no entry of the problem list.
    package var isVisitDiagnosis: Bool {
        self["category"]?.items.contains { $0.firstCode == "encounter-diagnosis" } == true
    }
}
