import CivilTime
import FHIR
import Localization

/// Gives each step of a regimen its interval.
extension Regimen {
    /// Empty if it is not clear which step follows which.
    static func steps(of resource: JSONView, dispenses: [Int64], zone: Local.Zone?, words: Words)
        -> [Step]
    {
        let all = DosageText.ordered(DosageText.steps(of: resource))
        let origin = resource.clinicalDate?.start
        var steps = placed(
            all.map { Step($0, words: all.count == 1 ? words : nil) }, from: origin, zone)
        guard let last = steps.last else { return [] }
        let isUniform = steps.allSatisfy { $0.startMs == last.startMs && $0.endMs == last.endMs }
        let isContinuous = resource["courseOfTherapyType"]?.hasCode(["continuous"]) == true
        let repeats = resource["dispenseRequest"]?["numberOfRepeatsAllowed"]?.integer ?? 0
        let dated = resource.period("effectivePeriod")?.end ?? last.statedEnd
        let isByDay = (dated ?? last.statedStart ?? origin)?.contains("T") == false
        let courseEndMs = MedicationCourse(resource).endMs(after: dispenses).map { ms -> Int64 in
            let endsDay = (ms + 1) % dayMs == 0
            return isByDay && endsDay ? moment(local: ms + 1, zone) : ms - ms % 1_000
        }
        for place in steps.indices {
            var step = steps[place]
            let isRepeated = isContinuous || isUniform && repeats > 0
            let isOpen = step.isAsNeeded || isRepeated && !step.isSingle
            if isOpen, step.startMs == last.startMs, step.statedEnd == nil {
                step.endMs = .max
                let supplies = 1 + min(max(0, repeats), 1_000)
                step.timing.count = isContinuous ? nil : step.timing.count.map { $0 * supplies }
            }
            if let courseEndMs, isUniform || dated != nil && courseEndMs < step.endMs {
                step.endMs = courseEndMs
            }
            steps[place] = step
        }
        return steps.indices.map { related($0, among: steps, hasZone: zone != nil) }
    }

    private static func placed(_ steps: [Step], from origin: String?, _ zone: Local.Zone?) -> [Step]
    {
        guard Set(steps.map { $0.sequence == nil }).count == 1 else { return [] }
        var placed = [Step]()
        var startMs = origin.flatMap { bound($0, isEnd: false, zone) }
        for var step in steps {
            if let statedMs = step.statedStart.flatMap({ bound($0, isEnd: false, zone) }) {
                startMs = statedMs
            } else if let former = placed.last,
                step.sequence == nil ? former.endMs != .max : step.sequence != former.sequence
            {
                startMs = placed.map(\.endMs).max()
                // Without a sequence, a morning and an evening dose may well be taken side by side.
                let mayBeBeside =
                    step.isAsNeeded != former.isAsNeeded
                    || step.timing.alternates(with: former.timing)
                if startMs == Int64.max || step.sequence == nil && mayBeBeside { return [] }
            }
            step.startMs = startMs ?? 0
            let statedEndMs = step.statedEnd.flatMap { bound($0, isEnd: true, zone) }
            step.endMs = statedEndMs ?? startMs.flatMap { step.end(from: $0) } ?? .max
            guard steps.count == 1 || step.startMs < step.endMs else { return [] }
            placed.append(step)
        }
        return placed
    }

    /// A step with what follows from the others.
    private static func related(_ place: Int, among steps: [Step], hasZone: Bool) -> Step {
        var step = steps[place]
        let beside = steps.indices.filter {
            $0 != place && steps[$0].startMs < step.endMs && step.startMs < steps[$0].endMs
        }.map { steps[$0] }
        step.isAlone = beside.isEmpty
        if place > 0, step.isAlone { step.formerRate = steps[place - 1].timing.most }
        if step.namesTimes {
            step.isScheduled =
                hasZone && (beside + [step]).allSatisfy { $0.namesTimes && !$0.isAsNeeded }
        } else if step.isAlone, !step.isAsNeeded, !step.timing.hasOtherTimes {
            step.isScheduled = step.isSingle || step.timing.fewest != nil
        }
        return step
    }

    /// A date without a time begins and ends at midnight in the zone.
    private static func bound(_ text: String, isEnd: Bool, _ zone: Local.Zone?) -> Int64? {
        FHIRTime.span(Array(text.utf8)[...]).map {
            $0.hasTime ? $0.lowMs : moment(local: isEnd ? $0.highMs + 1 : $0.lowMs, zone)
        }
    }

    /// When the zone's clocks show what UTC's show at `local`.
    static func moment(local: Int64, _ zone: Local.Zone?) -> Int64 {
        local - offsetMs(at: local - offsetMs(at: local, zone), zone)
    }

    static func offsetMs(at ms: Int64, _ zone: Local.Zone?) -> Int64 {
        Duration.minutes(zone?.offsetMinutes(ms) ?? 0).signedMs
    }

    /// The steps after some doses. One whose doses are all given makes way for the next.
    func progress(after recorded: [Dose]) -> [Step] {
        let given = recorded.filter { $0.isOwn && $0.wasGiven }.map(\.atMs).sorted()
        var moved = [Int64: Int64]()
        var all = [Step]()
        for (place, planned) in plan.enumerated() {
            var step = planned
            if let startMs = moved[step.startMs], step.statedStart == nil { step.startMs = startMs }
            if step.isAlone, let limit = planned.limit {
                let fromMs = place == 0 ? Int64.min : step.startMs
                let untilMs = place == plan.count - 1 ? Int64.max : step.endMs
                let own = given.filter { fromMs <= $0 && $0 < untilMs }
                step.left = max(0, limit - own.count)
                if own.count >= limit, !step.namesTimes {
                    step.endMs = min(step.endMs, own[limit - 1] + Self.lastingMs(step))
                    moved[planned.endMs] = step.endMs
                }
            }
            all.append(step)
        }
        return all
    }

    /// How long a step goes on after its last dose: until an early round might give the next.
    private static func lastingMs(_ step: Step) -> Int64 {
        guard !step.isSingle, let intervalMs = step.timing.most?.intervalMs else { return 1 }
        return intervalMs - min(intervalMs, dayMs) / 3
    }
}
