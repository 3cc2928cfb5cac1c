import AccessAudit
import AccessPolicy
import FHIR
import FHIRSearch
import Identity
import LedgerCore
package import NodeSupport
import RecordStore
import SearchIndex
import Synchronization

/// One input on its way into the records, or into the queue.
struct Filing {
    let input: ImportInput
    let importer: any Importer
    let reader: RecordReader
    let intake: IntakeService
    var item: ImportItem?
    /// The queue item that is replayed, or that the same input left earlier.
    var waiting: QueueItem?
    /// Whether staff decided that the patient is new.
    var createsPatient = false
    /// Whether nothing is written.
    var isDryRun = false
    /// The input as a stored file, once it is one.
    var file: Original?
    /// The FHIR id of the registered patient whom the input is about, once that is certain.
    private var owner: String?

    /// How often entries are made anew after another write came first.
    private static let attemptsMax = 8

    var records: Records { reader.records }
    var author: Identifier { reader.request.caller.person }

    init(
        _ input: ImportInput, _ importer: any Importer, _ reader: RecordReader,
        _ intake: IntakeService
    ) {
        self.input = input
        self.importer = importer
        self.reader = reader.forQueue
        self.intake = intake
    }

    private func ownKey() async throws -> String {
        if let text = item?.formerKey, text != item?.key {
            let former = Self.key(of: Array(text.utf8), importer.format)
            if try await QueueItem.find(former, reader) != nil || stored("import-\(former)") != nil
            {
                return former
            }
        }
        return (item?.key == nil ? input.large?.key : nil)
            ?? Self.key(of: item?.key.map { Array($0.utf8) } ?? input.bytes, importer.format)
    }

    private func queueItem(_ key: String) async throws -> QueueItem? {
        if let own = try await QueueItem.find(waiting?.id ?? key, reader) { return own }
        guard let text = item?.keyWhileWaiting else { return nil }
        let asked = try await QueueItem.find(
            Self.key(of: Array(text.utf8), importer.format), reader)
        return try asked?.state == .waiting && asked?.isHidden(from: reader) == false ? asked : nil
    }

    /// After `cairn revert`, the same input is a new import.
    private func afterReverts(_ key: String) throws -> String {
        var key = key
        let undone = SearchEntry("_tag", .token(system: "urn:cairn:import", code: "reverted"))
        while let note = try stored("import-\(key)"),
            try records.index.ask({ try $0.entries(note.row.record) }).contains(undone)
        {
            key = Self.key(of: Array("after \(key)".utf8), importer.format)
        }
        return key
    }

    private func wasReadOtherwise(_ item: ImportItem) throws -> Bool {
        try item.keysOfOtherReadings.contains {
            let key = try afterReverts(Self.key(of: Array($0.utf8), importer.format))
            return try stored("import-\(key)").map(reader.knows) == true
        }
    }

    mutating func run() async throws -> ImportOutcome {
        let chosen = try input.patient.map(reader.chosenPatient)
        var problem = Unmappable("")
        do {
            if item == nil { item = try await importer.read(input) }
        } catch let error as Unmappable { problem = error }
        var key = try afterReverts(await ownKey())
        let turn = await intake.turns.take(["input \(key)"] + (item?.locks ?? []))
        defer { turn.end() }
        var earlier = try stored("import-\(key)")
        if let first = earlier, let feed = importer as? any FeedImporter,
            let patient = try patient(of: first)
        {
            if let own = try await feed.key(ofRepeat: input, first: first.row, patient.row, reader)
            {
                key = Self.key(of: Array(own.utf8), importer.format)
                earlier = try stored("import-\(key)")
            } else if !isDryRun {
                try await feed.noteResend(input, of: first, patient.row, reader)
            }
        }
        // A preview must not confirm a guess at a hidden record.
        if isDryRun, try earlier.map(reader.knows) == false { earlier = nil }
        let isReplay = waiting != nil
        // A resend may have completed the item while a replay waited for its turn.
        var current = try await queueItem(key)
        if isDryRun, try current?.isHidden(from: reader) == true { current = nil }
        if current?.state == .stored, let earlier = try current?.provenance.flatMap(stored) {
            return try duplicate(of: earlier, chosen)
        }
        if !isReplay {
            waiting = current
            // A resend must not undo what staff have corrected, nor change an item that is hidden.
            if let waiting, waiting.state == .waiting,
                try waiting.corrected != nil || waiting.isHidden(from: reader)
            {
                return ImportOutcome(status: .queued, queued: (waiting.id, waiting.reason))
            }
            file = waiting?.original
        }
        guard let item else {
            // An unreadable input may hold other patients' data, which the chosen patient must not
            // read or erase.
            if importer.format.hasOnePatient { owner = chosen?.row.fhirID }
            return try await queue(key, because: problem.reason, awaiting: problem.awaited)
        }
        do {
            var outcome = try await store(item, key, earlier, chosen, isConfirmed: isReplay)
            // An acknowledgement has room for few warnings, and those about the patient come first.
            outcome.warnings += item.warnings
            if outcome.status == .stored, try wasReadOtherwise(item) {
                outcome.warnings.append(
                    "a result is also stored as it reads with another date format or decimal "
                        + "mark; if that import was wrong, mark its result as entered in error")
            }
            return outcome
        } catch let error as Unmappable {
            let cause = item.question ?? error
            return try await queue(key, because: cause.reason, awaiting: cause.awaited)
        } catch let error as NodeError where error.isAboutContent {
            return try await queue(key, because: error.sentence)
        } catch let error as Misfiled { throw error.refusal }
    }

    /// The key from which the ids of an input's Provenance and queue item are made.
    static func key(of content: [UInt8], _ format: ImportFormat) -> String {
        name(Array("\(format.name) ".utf8) + content)
    }

    /// 128 bits of a hash, as a part of a FHIR id.
    static func name(_ bytes: [UInt8]) -> String { String("\(Digest.sha256(bytes))".prefix(32)) }

    private mutating func store(
        _ item: ImportItem, _ key: String, _ earlier: FoundRecord?, _ chosen: FoundRecord?,
        isConfirmed: Bool
    ) async throws -> ImportOutcome {
        let provenance = "import-\(key)"
        if let earlier {
            let outcome: ImportOutcome
            do { outcome = try duplicate(of: earlier, chosen) } catch let error as NodeError {
                throw Misfiled(refusal: error)
            }
            guard !isDryRun, let patient = try patient(of: earlier) else { return outcome }
            owner = patient.row.fhirID
            try await item.finish?(patient.row.fhirID, reader)
            if var waiting, waiting.state != .stored {
                // A move names two patients, but its queue item now becomes the record of only one.
                let isMove =
                    waiting.isContested && item.finish != nil && item.authority == .registers
                let files = Set([waiting.original.reference, waiting.content.reference])
                let notes =
                    isMove ? [Original.withholding(files, of: patient.row.reference, reader)] : []
                waiting.complete(patient: patient.row.fhirID, provenance: provenance)
                _ = try await reader.commit([waiting.entry] + notes)
            }
            return outcome
        }
        let described = try JSONDocument(parsing: item.patient).root
        var known = try find(described, item, chosen, isConfirmed: isConfirmed)
        var creation: KeyedMutex.Turn?
        defer { creation?.end() }
        if known == nil {
            creation = await intake.turns.take(Self.locks(of: described))
            known = try find(described, item, chosen, isConfirmed: isConfirmed)
        }
        if let known, !isConfirmed || chosen == nil {
            try await requireFit(described, item, known, isChosen: chosen != nil)
        }
        owner = known?.row.fhirID
        var random = SystemRandomNumberGenerator()
        let id = known?.row.fhirID ?? "\(Identifier(using: &random))"
        let chart = item.isSerial ? await intake.turns.take(["chart \(id)"]) : nil
        defer { chart?.end() }
        var outcome = try await write(
            item, described, as: id, provenance: provenance, isConfirmed: isConfirmed)
        if try known.map(reader.knows) ?? !isDryRun { outcome.patient = id }
        owner = id
        if !isDryRun { try await item.finish?(id, reader) }
        return outcome
    }

    private mutating func write(
        _ item: ImportItem, _ described: JSONView, as id: String, provenance: String,
        isConfirmed: Bool
    ) async throws -> ImportOutcome {
        let original = file ?? Original(input, importer.format, by: author)
        var attempt = 1
        while true {
            let context = ImportContext(
                patient: "Patient/\(id)",
                existing: try records.index.current(type: "Patient", fhirID: id),
                original: original.reference, reader: reader)
            do {
                var transaction = try ImportTransaction(try await item.entries(context))
                if !isConfirmed, !transaction.changed.isEmpty, let patient = context.existing {
                    try await (importer as? any FeedImporter)?.requireNoResend(
                        after: input, changing: transaction.changed, patient, reader)
                }
                if context.existing == nil { transaction.create(described, id: id) }
                if !original.isSeparate { transaction.add(original.entry) }
                try transaction.addProvenance(provenance, of: self, original, context)
                if var waiting {
                    waiting.complete(patient: id, provenance: provenance)
                    waiting.corrected = original == waiting.original ? nil : original
                    transaction.add(waiting.entry)
                }
                var outcome = ImportOutcome(status: .stored)
                outcome.createdPatient = context.existing == nil
                outcome.warnings = context.warnings.texts.withLock { $0 }
                if isDryRun { try transaction.validate() }
                guard !isDryRun else { return outcome }
                let files = original.isSeparate && file == nil ? 1 : 0
                if original.isSeparate { try await keep(original) }
                let ownCount = transaction.entries.count
                var contents = try await context.addFollowUps(
                    of: input, title: item.title, to: &transaction, &outcome)
                contents[original.reference] = input.bytes
                let written = try await reader.commit(transaction.entries, files: contents)
                outcome.provenance = "Provenance/\(provenance)"
                outcome.entries = Array(written.prefix(transaction.importedCount))
                outcome.warnings.insert(
                    contentsOf: outcome.entries.flatMap(\.warnings).map(\.text), at: 0)
                outcome.created = written.prefix(ownCount).count { $0.effect == .created } + files
                outcome.updated = written.count { [.updated, .deleted].contains($0.effect) }
                return outcome
            } catch let error as NodeError
                where [.conflict, .preconditionFailed].contains(error.code)
                && attempt < Self.attemptsMax
            {
                attempt += 1
            }
        }
    }

    /// Stores the input as a file, unless an earlier attempt did.
    private mutating func keep(_ original: Original) async throws {
        guard file == nil else { return }
        try await original.upload(input, records, reader.writeRequest)
        file = original
    }

    private mutating func queue(_ key: String, because reason: String, awaiting: [String] = [])
        async throws -> ImportOutcome
    {
        guard importer.format.mayWait else { throw NodeError(.unprocessable, reason) }
        var outcome = ImportOutcome(status: .queued)
        outcome.queued = (waiting?.id ?? key, reason)
        guard !isDryRun else { return outcome }
        let original =
            file ?? Original(input, importer.format, by: author, waits: true)
        if input.large != nil { try await keep(original) }
        var next =
            waiting
            ?? QueueItem(
                id: key, input, format: importer.format.name, original: original,
                receivedMs: Int64(clamping: records.clock()))
        next.title = [importer.format.title, item?.title].compactMap { $0 }.joined(separator: ": ")
        next.corrected = original == next.original ? nil : original
        next.wait(because: reason, patient: owner)
        next.awaited = awaiting.map(QueueItem.token)
        next.options = input.options
        next.classes.formUnion(try await classes(of: original) + (item?.classes ?? []))
        // A step after the commit may have failed, and that commit completed the item.
        next.version = try QueueItem.version(of: next.id, records)
        // Write both in one transaction, so that an interruption leaves no orphaned file.
        let entries =
            try (original.isStored(in: records) ? [] : [original.entry])
            + (next == waiting ? [] : [next.entry])
        if !entries.isEmpty {
            _ = try await reader.commit(entries, files: [original.fullURL: input.bytes])
        }
        return outcome
    }

    /// The sensitivity classes of what the input would write for a new patient.
    private func classes(of original: Original) async throws -> [String] {
        let context = ImportContext(
            patient: "Patient/\(original.id)", existing: nil, original: original.reference,
            reader: reader)
        // The input is queued in any case, often because this very mapping fails.
        guard let entries = try? await item?.entries(context) else { return try scannedClasses() }
        return try JSONObject(["entry": entries]).parsed().items("entry")
            .compactMap { $0["resource"] }
            .flatMap { SensitivityLabel(of: $0, by: records.sensitivity).codes }
    }

    private func stored(_ provenance: String) throws -> FoundRecord? {
        try records.index.found(type: "Provenance", fhirID: provenance).flatMap {
            $0.row.deleted ? nil : $0
        }
    }

    private func patient(of provenance: FoundRecord) throws -> FoundRecord? {
        try provenance.data.subject.flatMap {
            try records.index.records(ofSubject: $0, type: "Patient").first { !$0.deleted }
        }.flatMap { try records.index.found(record: $0.record) }
    }

    private func duplicate(of earlier: FoundRecord, _ chosen: FoundRecord?) throws -> ImportOutcome
    {
        if let chosen, chosen.data.subject != earlier.data.subject {
            throw NodeError(
                .conflict, "this was already imported for another patient",
                hint: "correct those records, or merge the two patients")
        }
        var outcome = ImportOutcome(status: .duplicate)
        guard try reader.knows(earlier) else { return outcome }
        outcome.patient = try patient(of: earlier)?.row.fhirID
        outcome.provenance = earlier.row.reference
        return outcome
    }
}

/// A refusal that must reach the caller, and not put the input into the queue.
private struct Misfiled: Error {
    let refusal: NodeError
}

extension NodeError {
    /// Most validation issues shown; staff do not correct more at once.
    private static let issuesShownMax = 3

    /// Whether an input's content causes this refusal. The others are the sender's to retry.
    package var isAboutContent: Bool {
        [.badRequest, .unprocessable, .tooLarge, .notFound, .gone, .conflict, .preconditionFailed]
            .contains(code)
    }

    /// The message with what validation found.
    package var sentence: String {
        let found = issues.filter(\.isError).prefix(Self.issuesShownMax).map(\.diagnostics)
            .filter { $0 != message }
        let text = found.isEmpty ? message : "\(message): \(found.joined(separator: "; "))"
        return text.prefix(1).uppercased() + text.dropFirst() + (text.hasSuffix(".") ? "" : ".")
    }
}
