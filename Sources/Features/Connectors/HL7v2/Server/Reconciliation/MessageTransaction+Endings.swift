import CairnKit
import HL7v2Parser

/// Resolves conflicts between a message and the record over whether something has ended.
extension MessageTransaction {
    /// The event of a record that a message ended, and not staff.
    static let ended = "ended"
    /// The event of an order that its placer stated as current.
    private static let affirmed = "affirmed"
    static let statuses = ["status", "clinicalStatus", "verificationStatus"]

    /// Of the records that the message is about, by their references.
    var contents: [String: JSONValue] {
        Dictionary(records.values.joined().map { ($0.reference, $0.content) }) { first, _ in first }
    }

    /// A sender that does not know that a record has ended keeps repeating it. Such a repeat does
    /// not undo an ending by staff, and a filler cannot restart an order.
    func settleEndings(since before: [String: JSONValue]) {
        for record in records.values.joined() {
            let old = before[record.reference] ?? [:]
            let new = record.content
            guard old.isOver != new.isOver else { continue }
            let byStaff = record[latest: Self.ended] == nil
            let isOrder = record.type.hasSuffix("Request")
            let isFiller = ![nil, "", message.source.sender].contains(record.sender)
            let isRestart = isOrder && new.status != "completed" && (byStaff || isFiller)
            // Allergies are exempt: keeping one too many is the safer mistake.
            let isRepeat =
                byStaff && old.statusCodes.contains("entered-in-error")
                && record.type != "AllergyIntolerance" && old.findings == new.findings
                && ResultStage(new) != .amended
            guard old.isOver, isRestart || isRepeat else {
                record[latest: Self.ended] = new.isOver ? message.source.time : nil
                continue
            }
            for name in Self.statuses { record.content[name] = old[name] }
            step.followUp(
                "restart \(record.reference)",
                "The sender treats \(record.reference) as current, but it was ended and stays so; "
                    + "tell the sender")
        }
    }

    /// Like `settleEndings`, for the case that the repeat arrived before the message that ends the
    /// order.
    func settleLateEnding(of order: ReconciledRecord, stated: JSONValue) {
        let time = message.source.time
        let isPlacer = order.sender == message.source.sender
        guard stated.isOver else {
            if isPlacer, !stated.status.isEmpty { order[latest: Self.affirmed] = time }
            return
        }
        let affirmed = order[latest: Self.affirmed]
        guard !order.content.isOver, order.content.status != "completed",
            !(isPlacer && time.isOlder(than: affirmed))
        else { return }
        if affirmed != nil, !time.isOlder(than: affirmed) {
            order.content["status"] = stated["status"]
        }
        step.followUp(
            "late end \(order.reference)",
            "This ends \(order.reference), but a newer message treats it as current. It is "
                + "\(order.content.status) now; ask the senders which is right")
    }

    /// An order message identifies no sample, so it cannot withdraw results.
    func reviewCancellations() async throws {
        guard message.isCancelledByFiller else { return }
        for order in records.values.joined() where order.isEnded && order.type == "ServiceRequest" {
            let own = order.content
            let reports = try await step.find("DiagnosticReport", identifiers: own.numberValues)
            let hasResults = reports.contains {
                own.hasNumber(of: $0.content) && $0.content.orderCode == own.orderCode
                    && !$0.isEnded && $0.content["result"] != nil
            }
            guard hasResults else { continue }
            let number = own.numberValues.joined(separator: ", ")
            step.followUp(
                "cancel \(number)",
                "Order \(number) was cancelled, but its results stand; ask whether they are valid")
        }
    }
}

extension JSONValue {
    private static let endings: Set = [
        "cancelled", "entered-in-error", "inactive", "revoked", "stopped",
    ]

    fileprivate var statusCodes: [String] {
        MessageTransaction.statuses.compactMap { self[$0]?.string ?? self[$0]?.firstCode }
    }

    var isOver: Bool { !Self.endings.isDisjoint(with: statusCodes) }

    /// An Observation's `value[x]`.
    var findings: [JSONValue] {
        guard case .object(let object) = self else { return [] }
        return object.members.filter { $0.name.hasPrefix("value") }.map(\.value)
    }
}
