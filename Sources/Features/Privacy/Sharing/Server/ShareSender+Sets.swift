import BreakGlass
package import CairnKit
import FoundationEssentials

/// What whoever helps a patient needs first, as other members keep it for the day on which this
/// member's node is away.
extension ShareSender {
    /// The most important first: a set that grows too large loses its end.
    private static let essentials: [(type: String, clauses: [IndexClause])] = [
        ("Patient", []), ("AllergyIntolerance", []), ("Consent", [EssentialMark.present]),
        ("DocumentReference", [EssentialMark.present]),
        ("MedicationRequest", [EssentialMark.present]),
        ("MedicationStatement", [EssentialMark.present]), ("Condition", []),
        ("MedicationRequest", [possiblyTaken]), ("MedicationStatement", [possiblyTaken]),
    ]
    /// Current medicines that are not active.
    private static let possiblyTaken = IndexClause.token(
        parameter: "status", anyOf: ["intended", "on-hold", "unknown"].map(TokenMatch.anySystem))
    /// The newest of each kind that go first, so that a long list of one kind leaves room for the
    /// others. The older ones follow them all.
    private static let leadingMax = 64
    /// Of contents, and of the intents that wrote them: a holder's answer has 1 MiB at most, and
    /// one intent may have half of that.
    private static let essentialBytesMax = 384 * 1024

    /// A patient's emergency set as it is now, and the values of their identifiers; `nil` where
    /// this member has no such patient any more.
    package func emergencySet(
        of subject: Identifier
    ) async throws -> (set: WireEmergencySet, identifiers: [String])? {
        // An index that an earlier program made does not know which prescriptions go on: the newest
        // are better than none.
        let isKnown = try records.index.hasAllMarks
        let wanted = Self.essentials.filter { isKnown || $0.clauses != [Self.possiblyTaken] }
        let kinds = try wanted.map { essential -> [VersionRow] in
            let isMarked = isKnown || !essential.type.hasPrefix("Medication")
            let marks = isMarked ? essential.clauses : []
            let query = IndexQuery(
                type: essential.type,
                clauses: [.subject(anyOf: [subject]), CopyMark.absent] + marks,
                sort: .lastUpdatedDescending, limit: .max)
            return try records.index.rows(query, in: .whole).map(\.row)
        }
        guard let patient = kinds.first?.first, patient.type == "Patient" else { return nil }
        var set = WireEmergencySet()
        let handle = Identifier.random()
        let key = Identifier.random().bytes + Identifier.random().bytes
        set.handle = handle.bytes.field
        set.key = key.field
        set.note.asOfMs = clock()
        set.batch = try await essentials(kinds, of: subject, under: Ring(handle: handle, key: key))
        guard set.batch.versions.first?.record == patient.record.bytes.field else { return nil }
        set.note.manifest = try manifest(of: subject)
        let entries = try records.index.ask { try $0.entries(patient.record) }
        let isReplaced = ReplacedMark.isIn(entries)
        let identifiers = try entries.compactMap { entry -> String? in
            // Holders try names, and know everybody's id on the ledger.
            guard entry.parameter == "identifier", case .token(let system, let code) = entry.value,
                system != Records.personSystem,
                // It leads to the Patient that goes on.
                try !isReplaced || !records.index.isInUse(identifier: code)
            else { return nil }
            return code
        }
        // Holders of an earlier release look a number up as it is written.
        let compact = identifiers.map(WireWantedPatient.compact).filter {
            !identifiers.contains($0)
        }
        return (set, Array((identifiers + compact).prefix(EscrowLimit.names)))
    }

    private func essentials(
        _ kinds: [[VersionRow]], of subject: Identifier, under ring: Ring
    ) async throws -> WireShareBatch {
        let leading: [VersionRow] = kinds.flatMap { $0.prefix(Self.leadingMax) }
        let older: [VersionRow] = kinds.flatMap { $0.dropFirst(Self.leadingMax) }
        var batch = WireShareBatch()
        var sent: [Found] = []
        var sizeBytes = 0
        for row in leading + older {
            guard let (place, sealed) = try await essential(row, of: subject, under: ring) else {
                continue
            }
            sizeBytes += sealed.segments.reduce(sealed.beside.count) { $0 + $1.sealed.count }
            guard sizeBytes <= ShareSender.essentialBytesMax else { break }
            batch.versions.append(sealed)
            sent.append(place)
        }
        batch.intents = try intents(of: sent)
        while sent.count > 1,
            batch.intents.reduce(0, { $0 + $1.count }) > ShareSender.essentialBytesMax
        {
            let olderCount = sent.count - leading.count
            sent.removeLast(olderCount > 0 ? (olderCount + 1) / 2 : sent.count / 2)
            batch.versions.removeLast(batch.versions.count - sent.count)
            batch.intents = try intents(of: sent)
        }
        return batch
    }

    /// One of them as it goes along; `nil` for what does not.
    private func essential(
        _ row: VersionRow, of subject: Identifier, under ring: Ring
    ) async throws -> (place: Found, sealed: WireSharedVersion)? {
        do {
            guard try isOwn(row.record), try vault.segmentCount(row.locator) == 1,
                let place = try records.index.places(of: row.record).first(where: {
                    $0.row == row
                }),
                let sealed = try await version(
                    place, under: ring, segment: 0, where: { $0.sidecar.patient == subject })
            else { return nil }
            return (place, sealed)
        } catch {
            var problem = VaultProblem.error(error)
            // It would be waited for as for what is out of reach.
            if try await vault.isLost(row.locator) {
                problem = NodeError(.damaged, "too few fragments remain of \(row.reference)")
            }
            // What is damaged keeps the rest from nobody, but a set says whose it is.
            guard (problem as? NodeError)?.code == .damaged, row.type != "Patient" else {
                throw problem
            }
            return nil
        }
    }

    /// How much of what an emergency would bring of a patient.
    private func manifest(of subject: Identifier) throws -> [WireListedRecords] {
        var listed: [String: WireListedRecords] = [:]
        for row in try records.index.records(ofSubject: subject)
        where try !row.deleted && Self.servesEmergency(row.type) && isOwn(row.record) {
            var line = listed[row.type] ?? WireListedRecords()
            line.type = row.type
            line.count += 1
            line.newestMs = max(line.newestMs, UInt64(clamping: row.lastUpdatedMs))
            listed[row.type] = line
        }
        return listed.values.sorted { $0.type < $1.type }
    }
}
