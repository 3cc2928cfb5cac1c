import CairnKit
import HL7v2Parser

/// What a record learns from those that came before it, although they were written after it.
extension RecordFinder {
    /// The event of a report whose message cancelled the order.
    static let revoked = "revoked"
    /// By the type that answers an order: the order's type, and the element that names it.
    private static let answers = [
        "DiagnosticReport": ("ServiceRequest", "basedOn"),
        "MedicationAdministration": ("MedicationRequest", "request"),
        "MedicationDispense": ("MedicationRequest", "authorizingPrescription"),
    ]

    /// Ties an order to its reports and doses, and ends a document that was replaced already.
    func catchUp(_ record: ReconciledRecord) async throws {
        let numbers = record.content.numberValues
        for (type, order) in Self.answers where order.0 == record.type {
            for answer in try await step.find(type, identifiers: numbers) {
                try await link(answer, or: record.row == nil ? [record] : [])
            }
        }
        guard record.type == "DocumentReference", !numbers.isEmpty else { return }
        let replaces = IndexClause.token(
            parameter: "relation", anyOf: [.anySystem(code: "replaces")])
        for later in try await step.find(record.type, [replaces]) where later !== record {
            let targets = later.content["relatesTo"]?.items.compactMap {
                $0["target"]?["identifier"]
            }
            let wanted = Wanted(
                type: record.type, content: ["identifier": .array(targets ?? [])],
                sender: later.sender,
                mode: .update(order: nil))
            guard let sender = later.sender, wanted.content.hasNumber(of: record.content),
                try await all(wanted, or: [record]).first === record
            else { continue }
            record.state(
                elements: ["status": "superseded"], by: Source(sender: sender, time: later.statedAt)
            )
        }
    }

    /// Makes a report with its results, or a dose, name the order with its number.
    func link(_ answer: ReconciledRecord, or new: [ReconciledRecord] = []) async throws {
        guard let (type, element) = Self.answers[answer.type], let sender = answer.sender else {
            return
        }
        var content = answer.content
        content["identifier"] = .array(content.numbers)
        let wanted = Wanted(type: type, content: content, sender: sender, mode: .refer)
        guard let order = try await all(wanted, or: new).first,
            try await step.record(order.reference) != nil
        else { return }
        let reference: JSONValue = ["reference": .string(order.reference)]
        for record in try await [answer] + results(of: answer)
        where !record.content.references(element).contains(order.reference) {
            record.content[element] = element == "request" ? reference : [reference]
        }
        if let time = answer[latest: Self.revoked], order.content.orderCode == content.orderCode {
            order.state(elements: ["status": "revoked"], by: Source(sender: sender, time: time))
        }
    }
}
