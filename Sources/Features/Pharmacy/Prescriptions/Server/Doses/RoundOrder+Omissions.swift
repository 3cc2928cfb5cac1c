import CairnKit

/// A dose is omitted if it was withheld or refused, or if nobody recorded it in time.
extension RoundOrder {
    /// A dose counts as omitted this long after its time, unless the next is due sooner.
    private static let graceMs = Duration.hours(4).signedMs
    /// The same for a single dose, which is usually urgent.
    private static let singleGraceMs = Duration.hours(1).signedMs
    /// A form's time has no seconds.
    private static let roundingMs = Duration.minutes(1).signedMs

    /// The times of the omitted doses that nobody has resolved, the oldest first.
    ///
    /// - Parameter present: where it stands now.
    func omitted(during stay: WardStay, present: Regimen.Standing, nowMs: Int64) -> [Int64] {
        var times = Set<Int64>()
        for spell in spells {
            let regimen = spell.version.regimen
            let withheld = notGiven(in: spell, regimen, during: stay)
            times.formUnion(withheld.filter { !isMadeUp($0, in: spell, regimen) })
            let endMs = min(nowMs, spell.untilMs, stay.endMs ?? .max)
            let startMs = sinceMs(spell, during: stay)
            let isOfVisit = regimen.isSingle && prescribedMs > stay.startMs - Self.roundingMs
            let isOwed = stay.isOnWard || isOfVisit && stay.givesSingleDose(of: entry)
            guard isOwed, startMs < endMs, !regimen.isSingle || withheld.isEmpty
            else { continue }
            var standing = present
            if spell.untilMs != .max || stay.endMs != nil {
                let before = recorded.filter { $0.atMs <= spell.untilMs }
                standing = regimen.standing(atMs: endMs, recorded: before, sinceMs: startMs)
            }
            times.formUnion(standing.missed)
            if standing.state == .late, let dueMs = standing.dueMs,
                endMs >= Self.omissionMs(ofDoseAt: dueMs, regimen),
                spell.untilMs == .max || !isMadeUp(dueMs, in: spell, regimen)
            {
                times.insert(dueMs)
            }
        }
        let all = times.sorted()
        return all.suffix(current.regimen.isSingle ? 1 : all.count).filter { $0 > decidedMs }
    }

    /// When a dose that nobody records counts as omitted.
    static func omissionMs(ofDoseAt dueMs: Int64, _ regimen: Regimen) -> Int64 {
        guard !regimen.isSingle else { return dueMs + singleGraceMs }
        return min(dueMs + graceMs, nextMs(after: dueMs, regimen) ?? .max)
    }

    private static func nextMs(after ms: Int64, _ regimen: Regimen) -> Int64? {
        let next = regimen.standing(atMs: ms, recorded: [Regimen.Dose(atMs: ms)], sinceMs: ms)
        return next.dueMs.flatMap { $0 > ms ? $0 : nil }
    }

    /// When its doses were withheld or refused. A patient may decline one that is only as needed.
    private func notGiven(in spell: Spell, _ regimen: Regimen, during stay: WardStay) -> [Int64] {
        let fromMs = max(spell.resumedMs ?? .min, stay.startMs) - Self.roundingMs
        let untilMs = min(spell.untilMs, stay.endMs ?? .max)
        return doses.filter { !$0.wasGiven && $0.atMs > fromMs && $0.atMs <= untilMs }.map(\.atMs)
            .filter { !regimen.steps(atMs: max($0, prescribedMs)).contains(where: \.isAsNeeded) }
    }

    /// Whether a later record, well before the next dose, stands for the dose at this time. After a
    /// change that may be one of the new prescription.
    private func isMadeUp(_ ms: Int64, in spell: Spell, _ regimen: Regimen) -> Bool {
        let later = doses.filter { $0.atMs > ms || $0.atMs == ms && $0.wasGiven }
        guard !regimen.isSingle else { return later.contains { isOwn($0) && $0.wasGiven } }
        let windowMs = Self.nextMs(after: ms, regimen).map { ($0 - ms) / 4 * 3 } ?? Self.graceMs
        return later.contains { dose in
            let isAfterwards = dose.atMs > spell.untilMs - Self.roundingMs
            return dose.atMs < ms + windowMs && (isAfterwards ? dose.wasGiven : counts(dose))
        }
    }
}
