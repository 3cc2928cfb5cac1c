import FHIRXML

/// The statements that stay only in the original.
extension CDAReader {
    /// The nested statements that become a part of a resource, by its type.
    private static let parts: [String: [Template]] = [
        "AllergyIntolerance": [.allergyStatus, .status, .criticality, .severity, .reaction],
        "Condition": [.status], "Immunization": [.indication, .refusalReason],
        "MedicationRequest": [.indication, .freeTextSig, .instruction, .status],
        "MedicationStatement": [.indication, .freeTextSig, .instruction, .status],
        "Procedure": [.indication, .udiOrganizer], "Device": [.udiOrganizer],
    ]
    /// Where a statement says what it is about.
    private static let namePaths = [
        "code", "value", "consumable/manufacturedProduct/manufacturedMaterial/code",
        "participant/participantRole/playingEntity/code", "playingDevice/code",
    ]

    func omit(_ node: XMLTree, _ context: Context, _ reason: String, needsReview: Bool = false) {
        // It is among the document's files.
        if node.name == "observationMedia", node["value"]?.words != nil, !needsReview { return }
        let isListed = document.omissions.count < DocumentLimits.omissionsMax
        document.omit(
            isListed ? name(ofStatement: node) : nil,
            "\(context.place): the \(node.place) is not mapped: \(reason).",
            needsReview: needsReview)
    }

    /// Lists the statements in a mapped one for which its resource has no element.
    func omitNested(in node: XMLTree, of type: String, _ context: Context) {
        var parts = (Self.parts[type] ?? []) + [.comment, .entryReference]
        if node.has(.pregnancy) { parts.append(.deliveryDate) }
        if node.has(.assessment) { parts.append(.assessmentItem) }
        lazy var outer = node.inherited
        for relationship in node.all("entryRelationship") {
            for inner in relationship.statements {
                if !parts.contains(where: inner.has) {
                    if Self.independent.contains(where: inner.has), !relationship.isNegated {
                        var context = context
                        context.comments = []
                        map(inner.within(outer), context)
                    } else {
                        omit(inner, context, "it is nested in another entry")
                    }
                } else if relationship.isNegated || !inner.isAsserted {
                    omit(
                        inner, context, "it is a negated or withdrawn detail of another entry",
                        needsReview: inner.has(.status) || inner.has(.allergyStatus))
                } else {
                    omitNested(in: inner, of: type, context)
                }
            }
        }
    }

    private func name(ofStatement node: XMLTree) -> String? {
        // A name must not use up the text that resources may copy.
        let before = copiedBytes
        defer { copiedBytes = before }
        let names = Self.namePaths.compactMap { concept(node.at($0))?.label }
        return names.isEmpty ? text(node["text"]) : names.joined(separator: ": ")
    }
}
