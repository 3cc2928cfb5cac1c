import CairnKit
import PrescriptionsContract

/// Asks the issuer for the label of a prescription that has changed since it was dispensed.
struct LabelQuestion: Codable, Sendable {
    static let name = "prescription-label"

    let record, fill: Identifier
    /// The newest version on the ledger.
    let version: UInt32
}

extension Issuer {
    /// Answers only a member that has dispensed it.
    func label(_ question: LabelQuestion, for member: Identifier) async throws -> [String] {
        guard let source = try await source(question.record),
            try isDispensed("\(question.fill)", from: source, by: member)
        else { return [] }
        guard records.index.newest(source.found.row) >= question.version else {
            throw NodeError(.unavailable, "this node has yet to catch up with the ledger")
        }
        return source.found.data.sensitivity.codes
    }
}

extension Pharmacy {
    /// Gives the dispenses of another member's prescription its current label.
    func followLabel(of record: Identifier) async throws {
        guard let entry = try ledger.state.record(record), entry.erasure.isEmpty, entry.version > 1,
            let custodian = Identifier(entry.custodian), custodian != member
        else { return }
        for found in try records.index.lineage.derived(from: [record]) {
            guard let fill = DispenseRecord.fill(of: found.row.fhirID) else { continue }
            let codes: [String] = try await ledger.access.services[MemberCalls.self].ask(
                custodian, LabelQuestion.name,
                LabelQuestion(record: record, fill: fill, version: entry.version))
            try await ledger.access.raiseLabel(of: found, by: Choice(names: Set(codes)))
        }
    }
}
