import CairnKit
import HL7v2Parser

/// Joins duplicates. A message that arrives before a merge or a move creates a second record of a
/// visit, an order or a report.
extension RecordFinder {
    /// The types that later messages find by a number.
    static let numberedTypes = [
        "Encounter", "ServiceRequest", "MedicationRequest", "Specimen", "DiagnosticReport",
        "Appointment", "Condition", "DocumentReference", "Immunization", "MedicationAdministration",
        "MedicationDispense", "Procedure",
    ]

    /// Merges each of these records with its duplicate among the patient's other records.
    ///
    /// - Parameter time: a duplicate counts only if a message after this time was about it.
    func join(_ arrived: [ReconciledRecord], withTwinsAfter time: SourceTime?, of patient: String)
        async throws
    {
        let own = Set(arrived.map(\.reference))
        var replaced = [String: String]()
        var reports = [ReconciledRecord]()
        for record in arrived where Self.numberedTypes.contains(record.type) {
            guard record.listOwner?.hasPrefix("Patient/") != true else { continue }
            let wanted = Wanted(
                type: record.type, content: record.content, sender: record.sender,
                isNewOrder: record.type.hasSuffix("Request") && record.content.orderCode != nil)
            let twin = try await all(wanted).first {
                !own.contains($0.reference) && !$0.isUndated && time.map($0.isTouched) ?? true
            }
            guard let twin else { continue }
            try await dated([record])
            let sides = [try await results(of: twin), try await results(of: record)]
            let versions = sides.map { $0.map { ResultMatch.Result($0.content, at: $0.statedAt) } }
            let pairs = ResultMatch(versions[0], versions[1]).pairs.filter { !$0.value.isGuess }
                .map { (sides[1][$0.value.stored], sides[0][$0.key]) }
            for (kept, other) in pairs + [(record, twin)] {
                kept.absorb(other)
                step.delete(other)
                replaced[other.reference] = kept.reference
            }
            if record.type == "DiagnosticReport" { reports.append(record) }
        }
        try await redirect(replaced)
        for report in reports { settle(try await results(of: report), of: report) }
        for record in arrived where !record.isUndated {
            try await catchUp(record)
            try await link(record)
            if record.type == "DiagnosticReport" { try await settleSamples(like: record) }
        }
        for type in Self.listTypes { try await settleLists(of: type, survivor: patient) }
    }

    /// Makes all of the patient's records refer to other records in place of some.
    func redirect(_ replaced: [String: String]) async throws {
        guard !replaced.isEmpty else { return }
        let rows = try step.subjects.flatMap {
            try step.reader.records.index.records(ofSubject: $0)
        }
        for record in try await step.records(
            rows.filter { RecordMoves.isMovable($0.type) }.map(\.reference))
        {
            record.content = record.content.redirected(replaced)
        }
    }
}

extension JSONValue {
    fileprivate func redirected(_ replaced: [String: String]) -> JSONValue {
        switch self {
        case .string(let text): return .string(replaced[text] ?? text)
        case .object(let object):
            return .object(
                JSONObject(members: object.members.map { ($0.name, $0.value.redirected(replaced)) })
            )
        case .array(let items):
            let new = items.map { $0.redirected(replaced) }
            return new == items ? self : .array(new.reduce([]) { $0.contains($1) ? $0 : $0 + [$1] })
        default: return self
        }
    }
}
