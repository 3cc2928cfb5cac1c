import CairnKit
import HL7v2Parser
import PatientIdentity

/// What a message does to Patients.
extension FeedMessage {
    /// The event of a Patient that a message merged into another.
    static let mergedEvent = "merged"

    /// Updates the Patient that the message is filed under. Other messages than ADT mostly need
    /// not read it, and get `nil`.
    func register(_ finder: RecordFinder, _ context: ImportContext) async throws
        -> ReconciledRecord?
    {
        let step = finder.step
        let (elements, defaults) = patient.statement(links: [:])
        let duplicate = try await duplicate(elements, step, survivor: context.patient)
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
            let prior = try PatientResolver(step.reader).patient(withAnyOf: identifiers)
            if let prior, let survivor = context.existing,
                try LinkEditor(reader: step.reader).keepsApart(prior.record, from: survivor.record)
            {
                step.followUp(
                    "apart \(prior.reference)",
                    "the sender merges \(prior.reference) into this patient, but staff have "
                        + "unlinked the two; merge them yourself if they are one person")
                continue
            }
            let former = identifiers.filter {
                !elements.identifiers.contains(where: $0.isSameNumber)
            }
            for number in elements.identifiers {
                record[latest: number.event("assigned")] = source.time
            }
            for number in former { record[latest: number.event("retired")] = source.time }
            if let prior, prior.reference != context.patient {
                let other = try await step.record(prior.reference)
                other?[latest: Self.mergedEvent] = source.time
                if let other, source.time.isOlder(than: other.statedAt) { askAbout(other, step) }
            } else if prior == nil, event != "A47", !former.isEmpty {
                // The merged patient is not registered yet, so create it. Its own messages are
                // still to come, and may give a different name.
                var random = SystemRandomNumberGenerator()
                let early = step.create("Patient", id: "\(Identifier(using: &random))")
                early.content["identifier"] = .array(former)
                early[latest: Self.mergedEvent] = source.time
            } else {
                record.retire(try await numbers(former, notOfDuplicatesOf: record, step))
            }
        }
        record.settleNumbers()
        return record
    }

    /// A merged duplicate keeps its numbers to itself, so that they leave with it if it is
    /// unlinked.
    private func numbers(
        _ numbers: [JSONValue], notOfDuplicatesOf survivor: ReconciledRecord, _ step: Reconciliation
    ) async throws -> [JSONValue] {
        guard step.subjects.count > 1, !numbers.isEmpty else { return numbers }
        let values = numbers.compactMap { $0["value"]?.string }
        let taken = try await step.find("Patient", identifiers: values)
            .filter { $0.reference != survivor.reference }.flatMap(\.content.identifiers)
        return numbers.filter { !taken.contains(where: $0.isSameNumber) }
    }

    private func askAbout(_ duplicate: ReconciledRecord, _ step: Reconciliation) {
        step.followUp(
            "merged \(duplicate.reference) \(patient.statement(links: [:]).elements.sorted.bytes)",
            "ADT changed \(duplicate.reference) after its merge, and not the surviving patient; "
                + "compare their details and lists")
    }

    /// The duplicate that the message names, if it was written before their merge or would give the
    /// survivor another name or birth date.
    private func duplicate(_ described: JSONValue, _ step: Reconciliation, survivor: String)
        async throws
        -> ReconciledRecord?
    {
        guard step.subjects.count > 1 else { return nil }
        let holders = try await step.find("Patient", identifiers: described.numberValues)
        // Both may have one national number.
        let named = described.identifiers.lazy.map { number in
            holders.filter { $0.content.identifiers.contains(where: number.isSameNumber) }
        }
        let meant = named.first { $0.count == 1 } ?? named.first ?? []
        if let late = meant.first(where: { source.time.isOlder(than: $0[latest: Self.mergedEvent]) }
        ) {
            return late
        }
        guard event != nil, merged.isEmpty,
            let duplicate = meant.first(where: {
                $0.reference != survivor && $0[latest: Self.mergedEvent] != nil
            }),
            let kept = try await step.record(survivor)?.content,
            !kept.identifiers.contains(where: {
                $0["use"] != "old" && described.identifiers.contains(where: $0.isSameNumber)
            }),
            ["name", "birthDate"].contains(where: { ![nil, kept[$0]].contains(described[$0]) })
        else { return nil }
        askAbout(duplicate, step)
        return duplicate
    }

    /// Merges the Patients that MRG segments name into the one of the message. It can be repeated.
    func merge(into survivor: String, as reader: RecordReader) async throws {
        guard let row = try reader.records.index.current(type: "Patient", fhirID: survivor) else {
            return
        }
        let editor = LinkEditor(reader: reader)
        for identifiers in merged {
            guard let prior = try PatientResolver(reader).patient(withAnyOf: identifiers),
                prior.fhirID != survivor, try !editor.keepsApart(prior.record, from: row.record)
            else { continue }
            try await editor.merge(patient: prior.fhirID, into: survivor)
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
    /// The name of an event of this Identifier.
    fileprivate func event(_ name: String) -> String {
        let number = "\(self["system"]?.string ?? "")|\(self["value"]?.string ?? "")"
        return "\(name)." + "\(Digest.sha256(Array(number.utf8)))".prefix(8)
    }

    fileprivate var isDeceased: Bool {
        self["deceasedDateTime"]?.string != nil || self["deceasedBoolean"] == .boolean(true)
    }
}

extension PatientResolver {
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
    /// A Patient's number is old from when MRG-1 names it until a newer such event gives it back.
    fileprivate func settleNumbers() {
        let all = content.identifiers.map { number in
            guard let retired = self[latest: number.event("retired")] else { return number }
            var number = number
            let assigned = self[latest: number.event("assigned")]
            if retired.isOlder(than: assigned) {
                if number["use"] == "old" { number["use"] = nil }
            } else if assigned?.ties(with: retired) != true {
                number["use"] = "old"
            }
            return number
        }
        content["identifier"] = .array(all.sorted { $0["use"] != "old" && $1["use"] == "old" })
    }

    /// Marks identifiers as old. Late messages may still have them.
    func retire(_ identifiers: [JSONValue]) {
        for var old in identifiers {
            old["use"] = "old"
            content["identifier"] = .array(
                content.identifiers.filter { !$0.isSameNumber(as: old) } + [old])
        }
    }
}
