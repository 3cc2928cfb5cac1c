import CairnKit
import HL7v2Parser
import PatientIdentity

/// Searches, shows and replays the messages of the log.
struct LogHandler: RouteHandler {
    let context: RouteContext

    static let path = "/hl7-messages"
    /// Ends the source of an import that was replayed.
    static let replayMark = "(replay)"
    private static let pageMax = 100

    private var isClinical: Bool {
        call.caller?.roles.contains(where: Permissions.treating.contains) == true
    }

    func asked(_ name: String) throws -> String? {
        try parameters.value(name).map { $0.split(separator: " ").joined(separator: " ") }.flatMap {
            $0.isEmpty ? nil : $0
        }
    }

    func list() async throws -> LoggedMessageList {
        func parsed<Value>(_ name: String, _ parse: (String) -> Value?) throws -> Value? {
            guard let text = try asked(name) else { return nil }
            guard let value = parse(text) else {
                throw NodeError(
                    .badRequest, "\(name) has an unknown value",
                    hint: LogRoutes.parameters.first { $0.key == name }?.value)
            }
            return value
        }
        try parameters.requireOnly(.init(LogRoutes.parameters.map(\.key)))
        let interface = try asked("interface")
        let type = try asked("type")?.uppercased()
        let id = try asked("control_id")
        let direction = try parsed("direction", LogEntry.Direction.init)
        let outcome = try parsed("outcome", InterfaceEvent.Outcome.init)
        let timesMs = try parsed("date", FHIRTime.range).map { $0.lowMs...$0.highMs }
        let end = try parsed("before") { Int($0) } ?? .max
        let about = try asked("number").map(records(numbered:))
        let found = try await BlockingPool.run { [log = node.hl7Log] in
            try log.search(before: end, atMost: Self.pageMax + 1) { entry in
                guard [nil, entry.interface].contains(interface),
                    [nil, entry.direction].contains(direction),
                    [nil, entry.outcome].contains(outcome), [nil, entry.controlID].contains(id),
                    timesMs?.contains(entry.timeMs) != false,
                    (entry.type ?? "").hasPrefix(type ?? "")
                else { return false }
                return about.map { entry.record.map($0.contains) == true } ?? true
            }
        }
        return LoggedMessageList(
            messages: found.prefix(Self.pageMax).map(LoggedMessage.init),
            more: found.count > Self.pageMax,
            notice: about == nil
                ? nil
                : "A number finds messages by the records that have it now. Refused and unmatched "
                    + "messages, and those of moved records, may be missing.")
    }

    /// The readable records of the patient with this number, or the records that have the number
    /// and their imports.
    private func records(numbered number: String) throws -> Set<Identifier> {
        guard isClinical else {
            throw NodeError(.forbidden, "searching by a number takes a clinical role")
        }
        let reader = try reader
        let index = records.index
        let clause = IndexClause.any([
            .token(parameter: "identifier", anyOf: [.anySystem(code: number)]),
            .fhirId(anyOf: [number]),
        ])
        var all = [FoundRecord]()
        for type in Set(MLLPSettings.Topic.allCases.flatMap(\.types)) {
            for found in try reader.find(type, [clause], limit: Self.pageMax) {
                try reader.require(.read, found.row)
                for other in type == "Encounter"
                    ? [
                        "DiagnosticReport", "ServiceRequest", "MedicationRequest",
                        "DocumentReference", "ChargeItem",
                    ] : []
                {
                    let visit = [ReferenceMatch(type: type, id: found.row.fhirID)]
                    all += try reader.find(
                        other,
                        [
                            .reference(
                                parameter: other == "ChargeItem" ? "context" : "encounter",
                                anyOf: visit)
                        ], limit: .max)
                }
                all +=
                    try type == "Patient"
                    ? PatientResolver(reader).subjects(mergedInto: found.row).flatMap {
                        try index.found(ofSubject: $0)
                    }
                    : [found] + index.provenances("target", found.row)
            }
        }
        if all.isEmpty { reader.noteAbsence() }
        return Set(try all.filter(reader.mayRead).map(\.row.record))
    }

    /// The entry that the path names, its record unless that was erased, and its interface.
    private func named() throws -> (number: Int, entry: LogEntry, VersionRow?, HL7Interface?) {
        guard let number = Int(call.argument(0)), let entry = try node.hl7Log.entry(number) else {
            throw NodeError(
                .notFound, "the log has no such message", hint: "it keeps only the latest ones")
        }
        return (
            number, entry, try entry.record.flatMap(records.index.found(record:))?.row,
            node.hl7Interfaces.all.first { $0.settings.name == entry.interface }
        )
    }

    func read() async throws -> LoggedMessage {
        let (number, entry, row, interface) = try named()
        var message = LoggedMessage(number, entry)
        let settings = interface?.settings ?? MLLPSettings()
        guard let row, let bytes = try await content(of: entry, row, settings) else {
            message.notice =
                entry.direction == .in && entry.outcome == .refused
                ? "A refused message is not stored."
                : !isClinical
                    ? "Reading a message takes a clinical role."
                    : "It cannot be shown: its records were erased or moved, are hidden from "
                        + "you, or do not fit in a message."
            return message
        }
        message.content =
            (try? HL7Message(parsing: bytes, charset: settings.options["charset"] ?? ""))?.text
            ?? String(decoding: bytes, as: UTF8.self)
        if [nil, LogEntry.checksum(bytes)].contains(entry.checksum) {
            message.acknowledgement = node.hl7Log.answer(to: number)
        } else {
            message.notice =
                "This differs from what was sent. You see other records than the interface "
                + "did, or they or its settings have changed."
        }
        return message
    }

    /// The original of a received message. A sent message is regenerated from the records as they
    /// were.
    private func content(of entry: LogEntry, _ row: VersionRow, _ settings: MLLPSettings)
        async throws -> [UInt8]?
    {
        guard isClinical else { return nil }
        var composer = MessageComposer(node: node, reader: try reader, settings: settings)
        do {
            if row.type == "Task" {
                let reader = try reader.forQueue
                let item = try await QueueItem.read(
                    String(row.fhirID.trimmingPrefix(Records.queuePrefix)), reader)
                return try item.isRestricted(for: reader) ? nil : await item.content.read(reader)
            }
            guard let known = entry.known, let version = entry.version else {
                return try await composer.original(of: row)
            }
            var item = ParkedMessage(row, known: known)
            item.version = version
            composer.asOfMs = entry.timeMs
            let all = try await item.messages(composer).filter {
                [nil, $0.type].contains(entry.type)
            }.map(composer.bytes)
            // After a move, another message would be about another patient.
            let wasMoved =
                try records.index.found(record: row.record).map(records.moves.wasMoved) == true
            return all.first { LogEntry.checksum($0) == entry.checksum }
                ?? (wasMoved ? nil : all.last)
        } catch {
            guard
                error is HL7Error
                    || [.notFound, .gone, .unprocessable].contains((error as? NodeError)?.code)
            else { throw error }
            return nil
        }
    }

    func replay() async throws -> ReplayOutcome {
        let (_, entry, row, interface) = try named()
        guard node.role?.isPrimary ?? true, let interface,
            entry.direction == .in || interface.settings.receiver != nil
        else {
            throw NodeError(.conflict, "this message's interface does not run at this node")
        }
        let missing = NodeError(.conflict, "this message is not stored, or you may not read it")
        guard let row else { throw missing }
        interface.log(
            "an administrator replays an HL7 v2 message", ["person": "\(try caller.person)"])
        guard entry.direction == .in else {
            try await resend(row, since: entry.known ?? 0, interface)
            return ReplayOutcome(message: nil)
        }
        guard let bytes = try await content(of: entry, row, interface.settings) else {
            throw missing
        }
        var next = try LogEntry(
            await store(bytes, again: row, interface.settings), over: interface, records)
        next.type = entry.type
        next.controlID = entry.controlID
        next.reason = next.reason ?? "it was replayed"
        return ReplayOutcome(message: LoggedMessage(node.hl7Log.add(next), next))
    }

    /// Sends the record as it is now, so that a replay cannot undo a correction.
    private func resend(_ row: VersionRow, since known: UInt32, _ interface: HL7Interface)
        async throws
    {
        let id = interface.id(of: row.record)
        if row.type == "Provenance" { try await requireUnchanged(since: row) }
        var item = ParkedMessage(row, known: min(known, try interface.parked(id)?.known ?? known))
        guard row.type != "ChargeItem" || row.version == item.known + 1 else {
            throw NodeError(.conflict, "this charge has changed since, and would be posted twice")
        }
        item.event = InterfaceEvent(
            time: Instant.format(Int64(clamping: records.clock())), outcome: .parked, type: nil,
            reason: "it waits to be replayed")
        try interface.park(item)
        interface.resend([id])
    }

    /// Maps a message anew, as after a change of the site's tables.
    private func store(_ bytes: [UInt8], again row: VersionRow, _ settings: MLLPSettings)
        async throws -> ImportOutcome
    {
        let intake = node.services[IntakeService.self]
        guard row.type == "Provenance" else {
            return try await intake.replay(
                String(row.fhirID.trimmingPrefix(Records.queuePrefix)), Correction(),
                as: reader.forQueue)
        }
        try await requireUnchanged(since: row)
        let input = ImportInput(
            bytes, source: MLLPSettings.source(settings.name) + Self.replayMark,
            options: settings.options)
        guard var item = try? node.hl7Importer.read(input), item.finish == nil,
            !item.warnings.contains(where: { $0.hasPrefix(HL7Message.documentOnly) })
        else {
            throw NodeError(
                .conflict, "a merge, a move or a message without a mapping cannot be replayed")
        }
        item.key = "\(item.key ?? "") \(records.clock())"
        return try await intake.take(input, node.hl7Importer, item: item, as: reader)
    }

    private func requireUnchanged(since provenance: VersionRow) async throws {
        if try await MessageComposer(node: node, reader: nil).isOutdated(provenance) {
            throw NodeError(
                .conflict, "its records have changed since, which a replay could undo",
                hint: "replay the newest message about them")
        }
    }
}
