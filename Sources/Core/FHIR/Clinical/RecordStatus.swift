/// Which records count. Every list, check, count and export takes its statuses from here.
///
/// A *void* record is a mistake, and is shown only as stored. A record that is not void may still
/// state no fact: a draft, something that did not happen, or an order not to do it. Neither counts.
package enum RecordStatus {
    package static let enteredInError = "entered-in-error"

    /// The codes of `verificationStatus` that make a problem or an allergy void.
    package static let voidVerifications = [enteredInError, "refuted"]

    /// The statuses of an order that may still be carried out. In doubt it may.
    package static let openOrder = ["active", "on-hold", "unknown"]

    /// The intents of a request that nobody has decided on.
    package static let undecidedIntents = ["option", "proposal"]

    /// The types that have a `verificationStatus` in place of a `status`.
    package static let verifiedTypes = ["AllergyIntolerance", "Condition"]

    private static let unrealised = [
        "Encounter": ["cancelled", "planned"],
        "ImagingStudy": ["cancelled"],
        "Immunization": ["not-done"],
        "MedicationAdministration": ["not-done"],
        "MedicationDispense": ["cancelled", "declined"],
        "MedicationRequest": ["cancelled", "draft"],
        "MedicationStatement": ["intended", "not-taken"],
        "Procedure": ["not-done"],
        "ServiceRequest": ["draft", "revoked"],
    ]

    /// The codes of `status` that make a record of this type void.
    package static func void(_ type: String) -> [String] {
        [enteredInError]
            + (["DiagnosticReport", "Observation"].contains(type) ? ["cancelled"] : [])
    }

    /// The codes of `status` with which a record of this type does not count.
    package static func uncounted(_ type: String) -> [String] {
        void(type) + unrealised[type, default: []]
    }
}

extension JSONView {
    /// Whether its author or a correction has withdrawn it as a mistake.
    package var isEnteredInError: Bool {
        (strings("status") + strings("lifecycleStatus") + codes("verificationStatus"))
            .contains(RecordStatus.enteredInError)
    }

    /// Whether it is entered in error, refuted, or a cancelled result.
    package var isVoid: Bool { ClinicalState.voidCode(of: self) != nil }

    /// Whether it is an order not to do something.
    package var isNegated: Bool { self["doNotPerform"]?.bool == true }

    /// Whether it states a fact about its patient: see `RecordStatus`.
    package var counts: Bool {
        !isVoid && !isNegated
            && !strings("intent").contains(where: RecordStatus.undecidedIntents.contains)
            && !strings("status").contains(
                where: RecordStatus.uncounted(resourceType ?? "").contains)
    }

    /// Whether a DiagnosticReport says something that its Observations do not.
    package var statesFinding: Bool {
        ["conclusion", "conclusionCode", "presentedForm"].contains { self[$0] != nil }
    }
}
