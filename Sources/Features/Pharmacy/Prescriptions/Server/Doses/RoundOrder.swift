import CairnKit

/// One of this member's prescriptions that was in force during a visit, or is now.
struct RoundOrder: Sendable {
    /// One version of it, whose regimen is read again only for another time zone.
    final class Version: Sendable {
        let entry: MedicationEntry
        /// For a clinic that has no time zone.
        let statedZone: Local.Zone?
        private let kept = Mutex<(zoneName: String?, regimen: Regimen)?>(nil)

        init(_ entry: MedicationEntry, statedZone: Local.Zone?) {
            self.entry = entry
            self.statedZone = statedZone
        }

        var regimen: Regimen {
            let zoneName = Local.zone?.name
            if let known = kept.withLock({ $0 }), known.zoneName == zoneName {
                return known.regimen
            }
            let read = entry.wardRegimen(in: Local.zone ?? statedZone)
            kept.withLock { $0 = (zoneName, read) }
            return read
        }
    }

    /// A time in which it was active with one dosage.
    struct Spell: Sendable {
        let version: Version
        /// When it was resumed or rewritten; `nil` if it was active from the first.
        let resumedMs: Int64?
        var untilMs = Int64.max
    }

    let current: Version
    /// With the labels of its Medication.
    let found: FoundRecord
    let reference: String
    let ingredients: Set<String>
    /// The oldest first. There are none for a time on hold.
    let spells: [Spell]
    /// When it was prescribed, and when it was first stored.
    let prescribedMs, writtenMs: Int64
    var decision: OmittedDoses.Decision?
    /// The other current medicines that have one of its ingredients, and are on hold.
    var held: [MedicationEntry] = []
    /// Its own and all that were given of its ingredients, the newest first.
    var doses: [RecordedDose] = []

    var entry: MedicationEntry { current.entry }

    /// A doctor has decided on the doses that were omitted up to this time.
    var decidedMs: Int64 { decision?.untilMs ?? .min }

    static func all(
        in list: MedicationList, doses: [RecordedDose], during stay: WardStay?,
        beside others: [OtherMedicine] = [], _ access: AccessControl
    ) async throws -> [RoundOrder] {
        let records = access.records
        let stayMs = stay?.startMs ?? .max
        let ended = list.past.filter { entry in
            let isOpen = RecordStatus.openOrder.contains(entry.json["status"]?.string ?? "")
            let endMs = isOpen ? entry.endMs : entry.stored.row.lastUpdatedMs
            return entry.isEndedByDeath || (endMs ?? .min) >= stayMs && entry.state != .prohibited
        }
        var names = IngredientNames(access)
        var all = [RoundOrder]()
        for entry in list.current + ended
        where entry.stored.row.type == "MedicationRequest" && entry.stored.sidecar.origin == nil {
            let row = entry.stored.row
            guard var data = try records.index.found(record: row.record)?.data else { continue }
            data.sensitivity.bits |= try await records.medicine(of: entry.stored)?.classes.bits ?? 0
            let authoredOn = entry.json["authoredOn"]?.string
            let current = Version(
                entry, statedZone: Local.Zone(statedIn: [stay?.start, authoredOn]))
            let history = try records.index.history(record: row.record)
            let writtenMs = (history.last ?? row).lastUpdatedMs
            // If only its day is stated, no dose was due before it was stored on that day.
            let authored = authoredOn.flatMap(FHIRTime.range)
            var order = RoundOrder(
                current: current, found: FoundRecord(row: row, data: data),
                reference: row.reference,
                ingredients: try await names.ingredients(of: entry.stored, entry.json),
                spells: try await Self.spells(of: current, history, sinceMs: stayMs, records),
                prescribedMs: min(authored?.highMs ?? entry.startMs ?? writtenMs, writtenMs),
                writtenMs: writtenMs,
                decision: try await OmittedDoses.decision(on: row, access))
            order.doses = doses.filter(order.concerns)
            for other in others where other.entry.isOnHold && other.found.row.record != row.record {
                guard !other.ingredients.isDisjoint(with: order.ingredients) else { continue }
                order.held.append(other.entry)
            }
            all.append(order)
        }
        return all
    }

    /// Holds and stops are read from the versions, so it does not matter what wrote them.
    ///
    /// - Parameter history: the newest first.
    private static func spells(
        of current: Version, _ history: [VersionRow], sinceMs: Int64, _ records: Records
    ) async throws -> [Spell] {
        let entry = current.entry
        let rows = history.filter { $0.version <= entry.stored.row.version }
        let count = rows.firstIndex { $0.lastUpdatedMs <= sinceMs }.map { $0 + 1 } ?? rows.count
        var spells = [Spell]()
        var dosage: [JSONValue]?
        for row in rows.prefix(count).reversed() {
            var version: MedicationEntry? = row.version == entry.stored.row.version ? entry : nil
            if version == nil, !row.deleted {
                version = try await records.open([row], for: .rule).first.map {
                    try MedicationEntry($0, nowMs: row.lastUpdatedMs, dispenses: entry.dispenses)
                }
            }
            let isActive = version?.json["status"]?.string == "active" && version?.state != .void
            let steps = version?.json.items("dosageInstruction").map { JSONValue(copying: $0) }
            let next = isActive ? steps : nil
            guard next != dosage else { continue }
            if dosage != nil { spells[spells.count - 1].untilMs = row.lastUpdatedMs }
            dosage = next
            guard let active = version, isActive else { continue }
            spells.append(
                Spell(
                    version: active.stored.row == entry.stored.row
                        ? current : Version(active, statedZone: current.statedZone),
                    resumedMs: row.version == 1 ? nil : row.lastUpdatedMs))
        }
        return spells
    }

    /// Whether a dose was recorded under it, or has one of its ingredients and was given.
    func concerns(_ dose: RecordedDose) -> Bool {
        isOwn(dose) || dose.wasGiven && !ingredients.isDisjoint(with: dose.ingredients)
    }

    func isOwn(_ dose: RecordedDose) -> Bool {
        // Other systems report doses without their prescription.
        guard dose.request == nil else { return dose.request == reference }
        return dose.wasGiven && dose.found.data.share == nil && dose.atMs >= prescribedMs
            && !ingredients.isDisjoint(with: dose.ingredients)
    }

    /// Whether a dose moves its timetable. One of a prescription that ran beside it does not.
    func counts(_ dose: RecordedDose) -> Bool {
        isOwn(dose) || dose.origin == .outside || dose.origin == .former && dose.atMs <= writtenMs
    }

    /// The doses that move its timetable.
    var recorded: [Regimen.Dose] {
        doses.filter(counts).map {
            Regimen.Dose(atMs: $0.atMs, wasGiven: $0.wasGiven, isOwn: isOwn($0))
        }
    }

    /// Whether it has no timetable only because no time zone is known.
    func lacksZone(nowMs: Int64) -> Bool {
        guard Local.zone == nil, current.statedZone == nil else { return false }
        let regimens = [current.regimen, entry.wardRegimen(in: Local.Zone(minutesAhead: 0))]
        let states = regimens.map { $0.standing(atMs: nowMs, recorded: [], sinceMs: nowMs).state }
        return states[0] == .unscheduled && states[1] != .unscheduled
    }

    /// From when doses were due here in a spell.
    func sinceMs(_ spell: Spell?, during stay: WardStay?) -> Int64 {
        max(prescribedMs, spell?.resumedMs ?? .min, stay?.startMs ?? .min)
    }
}

extension Local.Zone {
    fileprivate init(minutesAhead minutes: Int) {
        self.init(name: "\(minutes) minutes ahead of UTC") { _ in minutes }
    }

    /// The offset in which some FHIR dateTimes were written, the first that is not zero. Programs
    /// write "Z" wherever they are, so it states none.
    fileprivate init?(statedIn times: [String?]) {
        let offsets = times.compactMap { text -> Int? in
            guard let text, !text.hasSuffix("Z"), let span = FHIRTime.span(Array(text.utf8)[...]),
                span.hasTime
            else { return nil }
            return Int(span.offsetMinutes)
        }
        guard let minutes = offsets.first(where: { $0 != 0 }) ?? offsets.first else { return nil }
        self.init(minutesAhead: minutes)
    }
}
