import CairnKit
import Formulary
import PrescriptionsContract

/// A MedicationRequest, whole or as far as a pharmacy sees it.
struct MedicationOrder: Sendable {
    let json: JSONView

    init(_ bytes: [UInt8]) throws { json = try JSONDocument(parsing: bytes).root }

    var status: String { json["status"]?.string ?? "" }

    static let activeStatuses = ["active", "unknown"]

    /// Whether a client has stored the status with which 0.7.0 served it during an alert.
    var hasCopiedHold: Bool {
        let reasons = [
            "on-hold": "A prescriber must review a safety alert",
            "unknown": "Prescribed as active, but its member does not answer whether it is on hold",
        ]
        return reasons[status].map { $0 == json["statusReason"]?["text"]?.string } ?? false
    }

    /// Whether its status withdraws it for good.
    var isEnded: Bool {
        ["cancelled", "stopped", RecordStatus.enteredInError, "completed"].contains(status)
    }

    /// The Quantity of one supply.
    var quantity: QuantityView? {
        let request = json["dispenseRequest"]
        return request?.quantity("quantity") ?? request?["initialFill"]?.quantity("quantity")
    }

    var unit: String? { quantity?.unitText }

    var dosage: String { DosageText.words(of: json) ?? "" }

    var requester: ReferenceView? { json.reference("requester") }

    var allowsSubstitution: Bool { json["substitution"]?["allowedBoolean"]?.bool != false }

    /// A medicine with these directions, for the safety check.
    func proposed(_ concept: JSONView?) throws -> ProposedMedicine {
        guard let concept else { return ProposedMedicine(resource: json) }
        let named = json.setting(["medicationReference": nil, "medicationCodeableConcept": concept])
        return ProposedMedicine(resource: try named.parsed())
    }

    /// The CodeableConcept of the medicine, unless that is a record of its own.
    var concept: JSONView? {
        json["medicationCodeableConcept"]
            ?? json.reference("medicationReference").flatMap(json.contained)?["code"]
    }

    var medicine: String? { concept?.concept ?? json.reference("medicationReference")?.display }

    var validity: PeriodView? { json["dispenseRequest"]?.period("validityPeriod") }

    /// A bound of the validity. A plain date is a day where the prescription was written. The
    /// offset is the record's own, so that the terms do not depend on who asks.
    private func moment(of bound: String?, isEnd: Bool) -> Int64? {
        guard let bound, let span = FHIRTime.span(Array(bound.utf8)[...]) else { return nil }
        let written = json["authoredOn"]?.string ?? ""
        let offset = Int(FHIRTime.span(Array(written.utf8)[...])?.offsetMinutes ?? 0)
        let ms = isEnd ? span.highMs : span.lowMs
        return span.hasTime ? ms : ms - Duration.minutes(offset).signedMs
    }

    /// What the ledger is to enforce.
    ///
    /// - Throws: `NodeError` that says why it cannot be dispensed.
    func terms() throws -> WirePrescriptionTerms {
        guard RecordStatus.openOrder.contains(status) else {
            throw NodeError(
                .conflict, "this MedicationRequest has the status \(status)",
                hint: "only an active one can be dispensed")
        }
        guard json["intent"]?.string?.hasSuffix("order") == true,
            !json.isNegated
        else {
            throw Self.unfit(
                "is not an order to dispense", "set intent to order, without doNotPerform")
        }
        guard let text = quantity?.digits else {
            throw Self.unfit(
                "has no dispenseRequest.quantity.value",
                #"add the quantity, such as "dispenseRequest": {"quantity": {"value": 30}}"#)
        }
        guard let amount = Amount(text: text) else {
            throw Self.unfit("has an invalid dispenseRequest.quantity.value", "use \(Amount.rule)")
        }
        let request = json["dispenseRequest"]
        guard let repeats = UInt32(request?["numberOfRepeatsAllowed"]?.numberText ?? "0"),
            repeats <= PrescriptionContract.repeatsMax
        else {
            throw Self.unfit(
                "allows too many repeats", "allow at most \(PrescriptionContract.repeatsMax)")
        }
        var terms = WirePrescriptionTerms()
        terms.quantity = amount.thousandths
        terms.repeats = repeats
        terms.held = status != "active"
        terms.fromMs = UInt64(clamping: moment(of: validity?.start, isEnd: false) ?? 0)
        terms.untilMs = moment(of: validity?.end, isEnd: true).map { UInt64(max(1, $0)) } ?? 0
        guard terms.untilMs == 0 || terms.fromMs <= terms.untilMs else {
            throw Self.unfit("ends before it starts", "correct dispenseRequest.validityPeriod")
        }
        return terms
    }

    static func unfit(_ fault: String, _ hint: String) -> NodeError {
        NodeError(.unprocessable, "this MedicationRequest \(fault)", hint: hint)
    }
}
