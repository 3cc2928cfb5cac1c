package import CairnKit

/// Where a prescription stands on the round.
package struct RoundLine: Sendable {
    let prescribed: RoundOrder
    package let regimen: Regimen
    /// The doses that move its timetable.
    package let recorded: [Regimen.Dose]
    /// `nil` if no dose is to be given.
    package let state: Regimen.Standing.State?
    package let dueMs: Int64?
    /// The times of the omitted doses that nobody has resolved, the oldest first.
    package let omitted: [Int64]

    /// `nil` for a prescription that has ended with nothing unresolved. One that a death ended
    /// stays, since a dose that was given before it may still have to be recorded.
    init?(_ prescribed: RoundOrder, during stay: WardStay?, nowMs: Int64) {
        let entry = prescribed.entry
        let recorded = prescribed.recorded
        let regimen = prescribed.current.regimen
        let standing = regimen.standing(
            atMs: nowMs, recorded: recorded,
            sinceMs: prescribed.sinceMs(prescribed.spells.last, during: stay))
        let omitted =
            stay.map { prescribed.omitted(during: $0, present: standing, nowMs: nowMs) } ?? []
        guard entry.state.isCurrent || entry.isEndedByDeath || !omitted.isEmpty else { return nil }
        // An omitted single dose is the doctor's to decide, and no longer merely late.
        let wasOmitted = !omitted.isEmpty || prescribed.decidedMs > .min
        let isOver = regimen.isSingle && wasOmitted && standing.state != .done
        self.prescribed = prescribed
        self.regimen = regimen
        self.recorded = recorded
        self.omitted = omitted
        state = entry.caveat == nil && !isOver ? standing.state : nil
        dueMs = standing.dueMs
    }

    /// The prescription.
    package var order: MedicationEntry { prescribed.entry }

    /// Its own doses and all that were given of its ingredients, the newest first.
    package var doses: [RecordedDose] { prescribed.doses }

    /// The other current medicines that have one of its ingredients, and are on hold.
    package var held: [MedicationEntry] { prescribed.held }

    /// A clause for each of `held`, with its reason.
    package var holds: [String] {
        held.map { entry in
            let parts: [String?] = [entry.title, entry.statusNote.reason]
            let named = Local.joined(parts.compactMap(\.self), separator: " · ")
            return localized("the same ingredient is on hold: \(named)")
        }
    }

    /// The holds, and a doctor's decision on an omitted dose until a dose is given after it. Only
    /// a `PatientRound` has checked who may read that decision.
    package var cautions: [String] {
        guard let decision = prescribed.decision else { return holds }
        let decidedAtMs = decision.found.row.lastUpdatedMs
        let isOutdated = doses.contains { dose in
            dose.wasGiven && prescribed.isOwn(dose) && dose.atMs > decision.untilMs
                && dose.found.row.lastUpdatedMs > decidedAtMs
        }
        guard !isOutdated else { return holds }
        let parts: [String?] = [localized("a doctor decided on an omitted dose"), decision.text]
        return holds + [parts.compactMap(\.self).joined(separator: ": ")]
    }

    /// The last dose of any of its ingredients, under any prescription.
    package var lastGiven: RecordedDose? { doses.first(where: \.wasGiven) }

    /// The doses that the ward's list shows of it, by their time or as omitted.
    package var shownDoses: [RecordedDose] {
        doses.filter { !$0.wasGiven && omitted.contains($0.atMs) } + [lastGiven].compactMap(\.self)
    }

    /// The most urgent is the least. What was omitted or waits for a prescriber stands with what is
    /// late.
    package var rank: (Regimen.Standing.State, Int64) {
        let isUrgent = !omitted.isEmpty || order.wait != nil
        return (isUrgent ? .late : state ?? .done, dueMs ?? omitted.first ?? .max)
    }

    /// The name of a dose's medicine, unless it is this prescription's.
    package func otherName(of dose: RecordedDose) -> String? {
        prescribed.isOwn(dose) ? nil : dose.name
    }

    /// Whether another line's medicine has one of its ingredients.
    package func sharesIngredient(with other: RoundLine) -> Bool {
        !prescribed.ingredients.isDisjoint(with: other.prescribed.ingredients)
    }

    /// Whether a dose came too soon after those before it.
    package func wasEarly(_ dose: RecordedDose) -> Bool {
        let earlier = recorded.filter { $0.wasGiven && $0.atMs <= dose.atMs }.dropFirst()
        return prescribed.counts(dose)
            && regimen.isSoon(atMs: dose.atMs, recorded: Array(earlier)) == true
    }

    /// The steps that a dose at a time belongs to.
    package func steps(atMs ms: Int64) -> [Regimen.Step] {
        regimen.steps(atMs: placeMs(ms), recorded: recorded.filter { $0.atMs <= ms })
    }

    /// How a typed amount relates to the dose that is prescribed for a time.
    package func compare(_ typed: String, atMs ms: Int64) -> Regimen.Comparison {
        regimen.compare(
            DoseAmount(typed: typed), atMs: placeMs(ms), recorded: recorded.filter { $0.atMs <= ms }
        )
    }

    /// A dose before the start is compared with the first. So is a single dose, however late.
    private func placeMs(_ ms: Int64) -> Int64 {
        guard let startMs = regimen.startMs else { return ms }
        return regimen.isSingle ? startMs : max(ms, startMs)
    }

    /// The directions that apply at a time.
    package func directions(atMs ms: Int64) -> String? {
        let parts = [regimen.directions(atMs: ms, recorded: recorded), order.stored.gap]
            .compactMap(\.self)
        return parts.isEmpty ? nil : Local.joined(parts)
    }

    /// Whether a dose is due, and when.
    package var timing: (status: String, detail: String?) {
        let time = dueMs.map { Local.minute($0) }
        let caveat = order.caveat.map(translated)
        switch state {
        case .late?: return (localized("Late", context: "dose"), time)
        case .due?: return (localized("Due", context: "dose"), time)
        case .later?: return (localized("Next", context: "dose"), time)
        case .unscheduled?: return (localized("No timetable"), localized("see the directions"))
        case .asNeeded?: return (localized("As needed"), nil)
        case .held?, .done?, nil: break
        }
        let isFinished = !order.state.isCurrent || caveat == nil
        if isFinished, !omitted.isEmpty { return (localized("Omitted", context: "dose"), caveat) }
        if caveat != nil { return (localized("Not due"), caveat) }
        let wasGiven = state == .done && doses.first(where: prescribed.isOwn)?.wasGiven != false
        return (wasGiven ? localized("Done", context: "dose") : localized("Not given"), nil)
    }

    /// Its omitted doses; `nil` if there are none.
    package var omission: OmittedDoses? {
        omitted.isEmpty ? nil : OmittedDoses(order: order, timesMs: omitted)
    }
}
