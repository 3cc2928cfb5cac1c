import CairnKit
import HL7v2Parser

/// Senders' own messages, found by the Provenance of their import.
extension MessageComposer {
    /// What each type of message is about.
    private static let subjects: KeyValuePairs<String, [String]> = [
        "ADT": ["Patient", "Encounter"], "ORU OUL": ["DiagnosticReport", "Observation"],
        "ORM OML OMG OMI OMP RDE REF": ["ServiceRequest", "MedicationRequest"],
        "RAS RDS": ["MedicationAdministration", "MedicationDispense"], "SIU": ["Appointment"],
        "DFT": ["ChargeItem"], "MDM": ["DocumentReference"], "VXU": ["Immunization"],
    ]
    /// Message types that are sent to the receivers of another type.
    private static let companions = [
        "Observation": "DiagnosticReport", "MedicationAdministration": "MedicationRequest",
        "MedicationDispense": "MedicationRequest",
    ]

    /// `nil` if it is hidden, withheld or erased, or the import was of another format.
    func original(of provenance: VersionRow) async throws -> [UInt8]? {
        guard let note = try await read(provenance.type, provenance.fhirID, "1"),
            note.at("activity.coding.code")?.text == "hl7v2",
            let id = note.at("entity.what.reference")?.text.flatMap(Attachments.file(at:))?.id,
            try targets(of: provenance).allSatisfy(mayRead)
        else { return nil }
        if let sources { try targets(of: provenance).forEach(sources.add) }
        return try await file(id, atMost: HL7Limits.messageBytesMax)?.bytes
    }

    /// The newest versions of the records that an import concerned.
    func targets(of provenance: VersionRow) throws -> [VersionRow] {
        try node.records.index.references("target", of: provenance.record).compactMap {
            try current($0.type, $0.id)
        }
    }

    /// The original, if the receiver gets any of what it is about.
    func originals(of provenance: VersionRow) async throws -> [OutboundMessage] {
        guard let message = try await forwardable(provenance) else { return [] }
        let types = Self.subjects.first { $0.key.contains(message.type.prefix(3)) }?.value ?? []
        let wanted = settings.topics.flatMap(\.types)
        var rows = try targets(of: provenance).filter { types.contains($0.type) }
        if rows.isEmpty, settings.filter == nil, types.contains(where: wanted.contains) {
            return [message]
        }
        // The filter is asked about the visit or the report, if there is one.
        if rows.contains(where: { ["Encounter", "DiagnosticReport"].contains($0.type) }) {
            rows.removeAll { ["Patient", "Observation"].contains($0.type) }
        }
        for row in rows where wanted.contains(Self.companions[row.type] ?? row.type) {
            if row.type == "ServiceRequest", var order = try await read(row.type, row.fhirID) {
                order["status"] = nil
                guard try await addressed(order)["status"] == nil else { continue }
            }
            guard try await firstWanted(upTo: row) != nil else { continue }
            // An original lacks the labels that were given here.
            let isLabelled = try targets(of: provenance).contains {
                try node.records.index.found(record: $0.record)?.data.sensitivity.isEmpty == false
            }
            let isStale = isResend ? try await isOutdated(provenance) : false
            guard isLabelled || isStale else { return [message] }
            if !isResend, Self.companions[row.type] == nil { return [] }
            return try await replacing(provenance, rows)
        }
        return []
    }

    /// Among forwarded originals, a generated message names the record's first sender. A receiver
    /// would otherwise keep that sender's result beside its correction.
    func attributed(_ messages: [OutboundMessage], toSenderOf row: VersionRow) async throws
        -> [OutboundMessage]
    {
        guard settings.sendsOriginals, !messages.isEmpty else { return messages }
        let first = try await node.records.open(node.records.row(row, version: "1"), for: .delivery)
        let sender = try ReconciledRecord(first).sender.flatMap { $0.isEmpty ? nil : $0 }
        let target = ReferenceMatch(type: row.type, id: row.fhirID)
        var all = messages
        var original = HL7Message?.none
        for provenance in try rows("Provenance", .reference(parameter: "target", anyOf: [target]))
        where provenance.lastUpdatedMs == row.lastUpdatedMs && original == nil {
            original = try await parsedOriginal(of: provenance)
        }
        for index in all.indices { all[index].attribute(to: sender, replacing: original) }
        return all
    }

    /// Messages with Cairn's own lists, if an original would leave the receiver with different
    /// ones: it arrived late, or its sender does not know of an allergy that staff entered.
    func correctedLists(after provenance: VersionRow) async throws -> [OutboundMessage] {
        let plain = Self(node: node, reader: nil, asOfMs: isResend ? nil : provenance.lastUpdatedMs)
        guard let original = try await parsedOriginal(of: provenance),
            let types = try? MessageChanges(original, tables: tables).lists, !types.isEmpty,
            let note = try await plain.read(provenance.type, provenance.fhirID),
            let patient = try await plain.survivor(note.all("target").first, in: note)
        else { return [] }
        let targets = try targets(of: provenance)
        let before = Self(node: node, reader: nil, asOfMs: provenance.lastUpdatedMs - 1)
        var then = self
        var visit = FHIRValue?.none
        var differs = false
        then.asOfMs = plain.asOfMs
        if let row = targets.first(where: { $0.type == "Encounter" }), types.contains("Condition") {
            visit = try await numbered(then.read(row.type, row.fhirID))
        }
        for type in types {
            guard let owner = type == "Condition" ? visit : patient else { continue }
            let isEmptied = original[Attribution.listSegments[type] ?? ""]?[1].isNull == true
            for item in try await plain.listing([type], in: owner).all(type) {
                let id = item["id"]?.text ?? ""
                guard item.isListed != targets.contains(where: { $0.fhirID == id }) else {
                    continue
                }
                let wasListed = try await before.read(type, id)?.isListed == true
                if item.isListed || !wasListed && !isEmptied { differs = true }
            }
        }
        guard differs else { return [] }
        let current = try await withLists(self.patient(note.all("target").first, in: note))
        if let known = visit { visit = try await withLists(inlined(known)) }
        var message = try labelled(
            OutboundMessage(listing: note, patient: current, visit: visit, tables: tables),
            [current, visit])
        message.attribute(to: original.sender, replacing: nil)
        return message.lists.isEmpty ? [] : [message]
    }

    /// Read without an access decision, for its header and structure.
    private func parsedOriginal(of provenance: VersionRow) async throws -> HL7Message? {
        try await Self(node: node, reader: nil).original(of: provenance).flatMap {
            try? HL7Message(parsing: $0)
        }
    }

    /// Whether an import's records have changed since, so that its message could undo that.
    func isOutdated(_ provenance: VersionRow) async throws -> Bool {
        let isADT = try await original(of: provenance).flatMap(HL7Message.header)?[9].first == "ADT"
        return try targets(of: provenance).contains {
            $0.lastUpdatedMs > provenance.lastUpdatedMs
                && (isADT || !["Patient", "Encounter"].contains($0.type))
        }
    }

    /// An outdated original's records as they are now.
    private func replacing(_ provenance: VersionRow, _ rows: [VersionRow]) async throws
        -> [OutboundMessage]
    {
        let before = Self(node: node, reader: nil, asOfMs: provenance.lastUpdatedMs - 1)
        var all = [OutboundMessage]()
        for row in rows {
            guard Self.companions[row.type] == nil, row.type != "ChargeItem" else {
                throw NodeError(
                    .unprocessable, "the original's records are labelled, or have changed")
            }
            all += try await messages(
                row, since: before.current(row.type, row.fhirID)?.version ?? 0)
        }
        return all
    }

    /// `nil` for a replay, and if staff filed it under another patient than its PID names.
    private func forwardable(_ provenance: VersionRow) async throws -> OutboundMessage? {
        let then = Self(node: node, reader: nil, asOfMs: provenance.lastUpdatedMs)
        guard let bytes = try await original(of: provenance),
            let note = try await then.read(provenance.type, provenance.fhirID),
            let source = note.at("entity.what.display")?.text,
            !source.hasSuffix(LogHandler.replayMark)
        else { return nil }
        let own =
            try await then.follow(note.all("target").first, to: "Patient", in: note)?.all(
                "identifier.value") ?? []
        let matches = ((try? HL7Message(parsing: bytes))?["PID"]?.repetitions(3) ?? []).map {
            own.contains(.string($0.first))
        }
        let wasQueued =
            note.at("entity.what.reference")?.text?.hasPrefix("Binary/" + Records.importPrefix)
            == true
        guard matches.contains(true), !wasQueued || !matches.contains(false) else { return nil }
        return try OutboundMessage(
            original: bytes, part: source.firstMatch(of: /patient (\d+)$/).flatMap { Int($0.1) },
            tables: tables)
    }
}
