import AccessPolicy
import Contracts
import FHIR
import HL7v2Parser
import Intake
import LedgerCore
import PatientIdentity
import RecordStore
import SearchIndex

/// What a message does to Patients.
extension FeedMessage {
    /// The event of a Patient that a message merged into another.
    static let mergedEvent = "merged"

    /// Updates the Patient that the message is filed under. Other messages than ADT mostly need
    /// not read it, and get `nil`.
    func register(_ finder: RecordFinder, _ context: ImportContext) async throws
        -> ReconciledRecord?
    {
        let (step, (elements, defaults)) = (finder.step, patient.statement(links: [:]))
        let duplicate = try await mergedLater(elements, step)
        if let restriction {
            step.followUp(
                "restriction \(restriction)",
                "PD1-12, PV2-22 or ARV restricts the records of this message; the patient's other "
                    + "records need a consent rule")
        }
        if event == nil, elements.isDeceased, context.existing != nil,
            try await step.record(context.patient)?.content.isDeceased != true
        {
            step.followUp(
                "death",
                "PID-29 or PID-30 reports a death outside ADT; confirm it and amend the patient")
        }
        guard event != nil || duplicate != nil || elements["meta"] != nil && context.existing != nil
        else { return nil }
        if let row = context.existing { try step.reader.require(.read, row) }
        let own = try await step.record(duplicate?.reference ?? context.patient)
        let record = own ?? step.create("Patient", id: context.patientID)
        guard event != nil else {
            record.assume(duplicate == nil ? ["meta": elements["meta"]] : elements, at: source.time)
            return record
        }
        try await finder.dated([record])
        record.state(elements: elements, by: source)
        record.assume(defaults, at: source.time)
        guard !merged.contains([]) else { throw Unmappable("MRG-1 has only a placeholder.") }
        for identifiers in merged {
            let prior = try step.reader.patient(withAnyOf: identifiers)
            let former = identifiers.filter {
                !elements.identifiers.contains(where: $0.isSameNumber)
            }
            if let prior, prior.reference != context.patient {
                try await step.record(prior.reference)?[latest: Self.mergedEvent] = source.time
            } else if prior == nil, event != "A47", !former.isEmpty {
                // Its own messages are still to come, and may give another name.
                var random = SystemRandomNumberGenerator()
                let early = step.create("Patient", id: "\(Identifier(using: &random))")
                early.content["identifier"] = .array(former)
                early[latest: Self.mergedEvent] = source.time
            } else {
                record.retire(former)
            }
        }
        return record
    }

    /// The duplicate that the message names, if it was written before their merge.
    private func mergedLater(_ described: JSONValue, _ step: Reconciliation) async throws
        -> ReconciledRecord?
    {
        guard step.subjects.count > 1 else { return nil }
        let holders = try await step.find("Patient", identifiers: described.numberValues)
        // Both may have one national number.
        let named = described.identifiers.lazy.map { number in
            holders.filter { $0.content.identifiers.contains(where: number.isSameNumber) }
        }
        return (named.first { $0.count == 1 } ?? named.first)?
            .first { source.time.isOlder(than: $0[latest: Self.mergedEvent]) }
    }

    /// Merges the Patients that MRG segments name into the one of the message. It can be repeated.
    func merge(into survivor: String, as reader: RecordReader) async throws {
        for identifiers in merged {
            guard let prior = try reader.patient(withAnyOf: identifiers), prior.fhirID != survivor
            else { continue }
            try await reader.merge(patient: prior.fhirID, into: survivor)
        }
        guard let row = try reader.records.index.current(type: "Patient", fhirID: survivor) else {
            return
        }
        let finder = try RecordFinder(row, reader, zone)
        let duplicates = Array(finder.step.subjects.dropFirst())
        guard !duplicates.isEmpty else { return }
        var arrived: [ReconciledRecord] = []
        for type in RecordFinder.numberedTypes {
            arrived += try await finder.step.find(type, [.subject(anyOf: duplicates)])
        }
        try await finder.join(arrived, withTwinsAfter: source.time, of: row.reference)
        try await finder.commit()
    }
}

extension JSONValue {
    fileprivate var isDeceased: Bool {
        self["deceasedDateTime"]?.string != nil || self["deceasedBoolean"] == .boolean(true)
    }
}

extension RecordReader {
    /// Whom MRG-1 names, after merges; `nil` for somebody who is not registered.
    func patient(withAnyOf identifiers: [JSONValue]) throws -> VersionRow? {
        switch try identify(try JSONObject(["identifier": identifiers]).parsed()) {
        case .known(let found): return found.row
        case .unknown: return nil
        case .unclear(let reason): throw Unmappable("MRG-1 is not conclusive. \(reason)")
        }
    }
}

extension ReconciledRecord {
    /// Marks identifiers as old. Late messages may still have them.
    func retire(_ identifiers: [JSONValue]) {
        for var old in identifiers {
            old["use"] = "old"
            content["identifier"] = .array(
                content.identifiers.filter { !$0.isSameNumber(as: old) } + [old])
        }
    }
}
