import CairnKit

/// The elements of a MedicationRequest that a pharmacy may see, with the hashes that tie them to
/// the prescriber's signature (docs/reference/proof-format.md, "Disclosures").
///
/// It carries no proof of the transaction: the pharmacy's node has executed that itself.
enum OrderDisclosure {
    /// A list of what is shown, so that reasons, notes, narrative and extensions stay hidden.
    private static let shown = [
        "resourceType", "status", "intent", "priority", "authoredOn", "medicationCodeableConcept",
        "medicationReference.display", "substitution.allowedBoolean",
        "dispenseRequest.quantity", "dispenseRequest.initialFill", "dispenseRequest.validityPeriod",
        "dispenseRequest.numberOfRepeatsAllowed", "dispenseRequest.dispenseInterval",
        "dispenseRequest.expectedSupplyDuration", "dosageInstruction.text",
        "dosageInstruction.patientInstruction", "dosageInstruction.timing",
        "dosageInstruction.asNeededBoolean", "dosageInstruction.route",
        "dosageInstruction.doseAndRate", "dosageInstruction.maxDosePerPeriod",
        "dosageInstruction.sequence",
    ].map { $0.split(separator: ".").map(String.init) }

    private static func isShown(_ element: ResourceElement) -> Bool {
        let names = element.path.steps.compactMap { step -> String? in
            if case .name(let name) = step { name } else { nil }
        }
        return !names.contains("extension") && shown.contains { names.starts(with: $0) }
    }

    static func make(_ content: [UInt8], secret: Digest) -> WireDisclosure {
        WireDisclosure(content, secret: secret) {
            ElementLines.visit(content, $0)
        } showing: {
            ResourceElement(line: $0).map(isShown) ?? false
        }
    }

    /// The disclosed elements as a resource.
    ///
    /// - Parameter commitment: what the prescriber signed; `nil` checks nothing.
    static func open(_ disclosure: WireDisclosure, signed commitment: Commitment?) throws
        -> MedicationOrder
    {
        let lines = disclosure.lines
        let elements = lines.compactMap { ResourceElement(line: $0) }
        guard elements.count == lines.count, let resource = PartialResource(elements),
            commitment.map(disclosure.opens) ?? true
        else { throw altered }
        let order = try MedicationOrder(resource.json)
        guard order.json["resourceType"]?.string == "MedicationRequest" else { throw altered }
        return order
    }

    static let altered = NodeError(
        .unprocessable, "the prescription does not match the prescriber's signature",
        hint: "do not dispense it; contact the prescriber")
}
