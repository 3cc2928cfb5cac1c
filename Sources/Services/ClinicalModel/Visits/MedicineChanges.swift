import AccessPolicy
import Contracts
import FHIR
package import LedgerCore
import Localization
import NodeSupport
import RecordStore

/// Knows which entries of a medication list are of one treatment.
package protocol TreatmentMatching {
    /// Equal for the entries of one treatment.
    func treatment(of entry: MedicationEntry) throws -> Set<String>
    /// Whether both say to take the same amount of the same, equally often.
    func agree(_ one: MedicationEntry, _ other: MedicationEntry) throws -> Bool
}

/// What became of each of a patient's medicines in a visit.
package struct MedicineChanges {
    /// In the order in which they are told.
    private enum Outcome: CaseIterable {
        case started, changed, held, continued, completed, stopped, later

        var title: String {
            switch self {
            case .started: localized("Medicines started")
            case .changed: localized("Medicines changed")
            case .held: localized("Medicines on hold")
            case .continued: localized("Medicines continued")
            case .completed: localized("Medicines completed")
            case .stopped: localized("Medicines stopped")
            case .later: localized("Medicines started since")
            }
        }
    }

    /// What there is to say of one entry and those that it replaced.
    private struct Account {
        let outcome: Outcome
        let line: SummaryLine
        let entry: MedicationEntry
        /// What was taken when the visit began; `nil` if it was started since.
        let before: MedicationEntry?
        /// When somebody stopped it for a reason; `nil` also if it ran out.
        var stoppedMs: Int64?

        var goesOn: Bool { outcome != .stopped && outcome != .completed }

        /// The greatest leads its treatment's line: a hold, or else what lasts longest.
        var rank: (Int, Int64, Int) {
            switch outcome {
            case .stopped: (0, 0, before == nil ? 0 : 1)
            case .completed: (0, -1, 0)
            case .held: (2, 0, 0)
            default: (1, entry.endMs ?? .max, outcome == .continued ? 0 : 1)
            }
        }
    }

    private typealias Ending = (atMs: Int64, reason: String?)

    /// Begins the reason of a stop that a successor follows.
    private static let changePrefix = "Changed: "

    private let scope: VisitScope
    private let stopping: [Identifier: String]
    private let entries: [MedicationEntry]
    /// By the reference of another member's medicine, the report that it was stopped.
    private let reports: [String: MedicationEntry]

    /// - Parameters:
    ///   - list: with the past.
    ///   - stopping: the reasons for the stops that are about to be saved, by record.
    package init(_ list: MedicationList, in scope: VisitScope, stopping: [Identifier: String]) {
        let all = list.current + list.past.filter { $0.state != .prohibited }
        let listed = Set(all.map(\.stored.row.reference))
        var reports = [String: MedicationEntry]()
        var entries = [MedicationEntry]()
        for entry in all {
            if entry.json["status"]?.string == "stopped",
                let source = entry.json.references("derivedFrom").first?.literal,
                listed.contains(source)
            {
                reports[source] = entry
            } else {
                entries.append(entry)
            }
        }
        self.scope = scope
        self.stopping = stopping
        self.entries = entries
        self.reports = reports
    }

    /// Every current medicine and every one that ended in the visit is in exactly one of them. A
    /// treatment has one line, which tells of all its entries.
    package func sections(_ treatments: some TreatmentMatching) async throws -> [SummarySection] {
        let concerned = entries.filter {
            $0.state.isCurrent || (ending(of: $0)?.atMs ?? .max) >= scope.openedMs
        }
        let ended = concerned.filter {
            !$0.state.isCurrent && (ending(of: $0)?.atMs ?? .max) <= scope.closedMs
        }
        let chains = try concerned.map { (entry: $0, former: try former(of: $0, among: ended)) }
        let replaced = Set(chains.flatMap(\.former).map(\.stored.row.record))
        var lines = [Outcome: [SummaryLine]]()
        var groups = [(treatment: Set<String>, accounts: [Account])]()
        for (entry, former) in chains where !replaced.contains(entry.stored.row.record) {
            guard let account = try await tell(entry, after: former) else { continue }
            let treatment = try treatments.treatment(of: entry)
            if account.outcome == .later {
                lines[.later, default: []].append(account.line)
            } else if let place = groups.firstIndex(where: { $0.treatment == treatment }) {
                groups[place].accounts.append(account)
            } else {
                groups.append((treatment: treatment, accounts: [account]))
            }
        }
        for group in groups {
            let (outcome, line) = try Self.join(group.accounts, treatments)
            lines[outcome, default: []].append(line)
        }
        return Outcome.allCases.map { SummarySection($0.title, lines[$0] ?? []) }
    }

    /// Leaves out only an entry that goes on, and says the same as the leading one.
    private static func join(_ accounts: [Account], _ treatments: some TreatmentMatching) throws
        -> (Outcome, SummaryLine)
    {
        let ranked = accounts.sorted { $0.rank > $1.rank }
        let lead = ranked[0]
        guard ranked.count > 1 else { return (lead.outcome, lead.line) }
        func covers(_ listed: [MedicationEntry], _ others: [MedicationEntry]) throws -> Bool {
            try others.allSatisfy { other in try listed.contains { try treatments.agree($0, other) }
            }
        }
        let before = ranked.compactMap(\.before)
        let after = ranked.filter(\.goesOn).map(\.entry)
        var outcome = lead.outcome
        if outcome != .held, lead.goesOn, !before.isEmpty {
            let isKept = try covers(before, after) && covers(after, before)
            outcome = isKept && !ranked.contains { $0.outcome == .changed } ? .continued : .changed
        }
        var details: [String?] = lead.line.detail.isEmpty ? [] : [lead.line.detail]
        var mentioned = Array(lead.line.sources.dropFirst())
        var isConflict = false
        for other in ranked.dropFirst() {
            if try conflicts(lead, with: other, outcome, treatments) { isConflict = true }
            let isPlain = other.outcome == .started || other.outcome == .continued
            if isPlain, try treatments.agree(lead.entry, other.entry) { continue }
            let text = other.line.text
            mentioned += other.line.sources
            if other.goesOn {
                details.append(localized("Also listed: \(text)"))
            } else if outcome == .changed, other.before != nil {
                details.append(localized("Before: \(text)"))
            } else {
                details.append(localized("Another entry has ended: \(text)"))
            }
        }
        let name = lead.line.title
        let title =
            isConflict ? localized("Conflicting entries, ask the prescriber: \(name)") : name
        return (outcome, SummaryLine(lead.line.stored, title, details, mentioning: mentioned))
    }

    /// Whether another entry of a treatment that goes on says otherwise than the leading one.
    private static func conflicts(
        _ lead: Account, with other: Account, _ outcome: Outcome,
        _ treatments: some TreatmentMatching
    ) throws -> Bool {
        guard lead.goesOn else { return false }
        if other.goesOn {
            guard (lead.outcome == .held) == (other.outcome == .held) else { return true }
            return try !treatments.agree(lead.entry, other.entry)
        }
        guard let stoppedMs = other.stoppedMs, lead.outcome != .held else { return false }
        let row = lead.entry.stored.row
        let isRestarted = row.type == "MedicationRequest" && row.lastUpdatedMs > stoppedMs
        let isReplaced = outcome == .changed && other.before != nil
        return !isRestarted && !isReplaced
    }

    /// The caveat and the directions. A course has its dates, and says how far it has come.
    private static func details(of entry: MedicationEntry) -> [String?] {
        let regimen = entry.regimen
        guard regimen.isCourse else { return [entry.detail] }
        let directions = regimen.datedDirections(recorded: entry.given)
        let parts: [String?] = [entry.caveat.map(translated), directions, entry.stored.gap]
        return [DosageText.joined(parts, ", "), lastDose(of: entry)]
    }

    private static func lastDose(of entry: MedicationEntry) -> String? {
        guard let lastMs = entry.given.map(\.atMs).max() else { return nil }
        return localized("Last dose given: \(Local.minute(lastMs))")
    }

    private func tell(_ entry: MedicationEntry, after former: [MedicationEntry]) async throws
        -> Account?
    {
        let first = former.last ?? entry
        var mentioned = former.map(\.stored)
        mentioned += [entry.substitute?.stored, reports[entry.stored.row.reference]?.stored]
            .compactMap(\.self)
        func line(_ details: [String?]) -> SummaryLine {
            SummaryLine(entry.stored, entry.title, details, mentioning: mentioned)
        }
        let isNamed = scope.isNamed(by: first.json)
        let sinceMs = try recordedMs(first)
        guard isNamed || sinceMs <= scope.closedMs else {
            guard entry.state.isCurrent else { return nil }
            let told = line(Self.details(of: entry))
            return Account(outcome: .later, line: told, entry: entry, before: nil)
        }
        // A home medicine that is recorded in a visit was taken before it.
        let isNew =
            first.stored.row.type == "MedicationRequest"
            && (isNamed || sinceMs >= scope.openedMs)
        if let end = ending(of: entry), end.atMs <= scope.closedMs {
            let origin = isNew ? localized("started in this visit") : nil
            let regimen = entry.regimen
            let isDated = regimen.isCourse && !regimen.isSingle
            let start: String? = isDated ? regimen.period(from: regimen.startMs, until: nil) : nil
            if entry.completedMs != nil {
                return Account(
                    outcome: .completed,
                    line: line([entry.directions, start, Self.lastDose(of: entry)]), entry: entry,
                    before: isNew ? nil : first)
            }
            let cause =
                end.reason.map { localized("Reason: \($0)") } ?? entry.caveat.map(translated)
            let day = end.reason == nil ? nil : Local.day(end.atMs)
            return Account(
                outcome: .stopped, line: line([entry.directions, start, origin, day, cause]),
                entry: entry, before: isNew ? nil : first,
                stoppedMs: end.reason == nil ? nil : end.atMs)
        }
        let before = isNew ? first : try await atOpening(first)
        let changes = former.reversed().compactMap { ending(of: $0)?.reason }
            .filter { $0.hasPrefix(Self.changePrefix) }
            .map { String($0.dropFirst(Self.changePrefix.count)) }
        let differs =
            before.name != entry.name
            || DosageText.shown(before.json) != DosageText.shown(entry.json)
        let isChanged = !isNew && (differs || !changes.isEmpty)
        var details = Self.details(of: entry)
        var reasons = [String]()
        if isChanged {
            let words = Local.joined([before.title, before.directions].compactMap(\.self))
            details.append(localized("Before: \(words)"))
            mentioned.append(before.stored)
            reasons = changes
        }
        let isHeld = entry.state == .onHold
        if isHeld, let reason = entry.json["statusReason"]?.concept { reasons.append(reason) }
        for reason in reasons { details.append(localized("Reason: \(reason)")) }
        let outcome: Outcome = isHeld ? .held : isNew ? .started : isChanged ? .changed : .continued
        return Account(
            outcome: outcome, line: line(details), entry: entry, before: isNew ? nil : before)
    }

    /// When and why it ended; `nil` if it goes on.
    private func ending(of entry: MedicationEntry) -> Ending? {
        let nowMs = Int64(clamping: scope.reader.records.clock())
        if let reason = stopping[entry.stored.row.record] { return (nowMs, reason) }
        if let completedMs = entry.completedMs { return (completedMs, nil) }
        let writtenMs = entry.stored.sidecar.lastUpdatedMs
        if entry.stored.sidecar.origin != nil,
            let report = reports[entry.stored.row.reference]?.json ?? entry.reportedStop
        {
            return (Self.ms(report["dateAsserted"]) ?? writtenMs, report["statusReason"]?.concept)
        }
        guard !entry.state.isCurrent else { return nil }
        let reason = entry.json["statusReason"]?.concept
        let note = entry.json.items("note").last { $0["text"]?.string == "Stopped" }
        if let atMs = Self.ms(note?["time"]) { return (atMs, reason) }
        guard entry.json["status"]?.string != "active" else {
            return (entry.endMs ?? writtenMs, nil)
        }
        // One that arrived already stopped has only its own dates, or those of its visit.
        let isOfVisit = scope.isNamed(by: entry.json)
        let ownMs = entry.startMs ?? .min
        let arrivedMs = isOfVisit ? min(max(ownMs, scope.openedMs), scope.closedMs) : ownMs
        let latestMs = entry.stored.row.version > 1 ? writtenMs : arrivedMs
        return (entry.endMs.map { min($0, writtenMs) } ?? latestMs, reason)
    }

    /// The entries that one has replaced in the visit, the newest first.
    private func former(of entry: MedicationEntry, among ended: [MedicationEntry]) throws
        -> [MedicationEntry]
    {
        // One that began again after the visit does not undo a stop in it.
        guard !ended.isEmpty, try recordedMs(entry) <= scope.closedMs else { return [] }
        let rest = ended.filter { $0.stored.row != entry.stored.row }
        guard let prior = try rest.first(where: { try replaces(entry, $0) }) else { return [] }
        return try [prior] + former(of: prior, among: rest)
    }

    /// A statement cannot name the one that it changes, but was saved together with its stop.
    private func replaces(_ entry: MedicationEntry, _ other: MedicationEntry) throws -> Bool {
        let row = entry.stored.row
        guard row.type == "MedicationStatement" else {
            return entry.json.reference("priorPrescription")?.literal == other.stored.row.reference
        }
        let index = scope.reader.records.index
        guard other.json["statusReason"]?.concept?.hasPrefix(Self.changePrefix) == true,
            let stop = try index.transaction(of: other.stored.row),
            let first = try index.version(record: row.record, 1)
        else { return false }
        return try other.stored.row.type == row.type && index.transaction(of: first) == stop
    }

    /// When it was prescribed, or else begun or written down.
    private func recordedMs(_ entry: MedicationEntry) throws -> Int64 {
        if let ms = Self.ms(entry.json["authoredOn"]) ?? entry.startMs { return ms }
        let row = entry.stored.row
        return try (scope.reader.records.index.version(record: row.record, 1) ?? row).lastUpdatedMs
    }

    /// The version with which the visit began, since other programs change a dose in place.
    private func atOpening(_ entry: MedicationEntry) async throws -> MedicationEntry {
        let history = try scope.reader.records.index.history(record: entry.stored.row.record)
        let writtenMs = entry.stored.row.lastUpdatedMs
        guard writtenMs >= scope.openedMs, writtenMs <= scope.closedMs,
            let row = history.first(where: { $0.lastUpdatedMs < scope.openedMs && !$0.deleted }),
            let stored = try await scope.reader.readable([row]).versions.first,
            stored.sidecar.patient == entry.stored.sidecar.patient,
            stored.sidecar.sensitivity == entry.stored.sidecar.sensitivity
        else { return entry }
        return try MedicationEntry(stored, nowMs: scope.openedMs)
    }

    private static func ms(_ time: JSONView?) -> Int64? {
        time?.string.flatMap(FHIRTime.range)?.lowMs
    }
}
