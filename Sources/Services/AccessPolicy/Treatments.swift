import Contracts
import LedgerCore
import RecordStore
import SearchIndex
import Synchronization

/// Who treats whom at this member, and who is in which care team, as its records say. Answers are
/// remembered for a moment: a search asks the same about each record of a patient.
final class Treatments: Sendable {
    private struct Asked: Hashable {
        /// A patient, or a team.
        let about: Identifier
        let person: Identifier
        var isNamed = false
    }
    private struct State {
        /// The `PatientChanges.sequence` at which the answers were computed.
        var sequence: UInt64 = 0
        var untilMs: UInt64 = 0
        var answers: [Asked: Digest?] = [:]
        var members: [Asked: Bool] = [:]
    }
    private let index: RecordIndex
    private let changes: PatientChanges
    private let state = Mutex(State())

    private static let rememberedMs: UInt64 = 1_000
    /// Some 100 bytes each.
    private static let answersMax = 16_384

    init(_ index: RecordIndex, _ changes: PatientChanges) {
        self.index = index
        self.changes = changes
    }

    /// The transaction by which somebody treats a patient now; `nil` where they do not.
    ///
    /// - Parameters:
    ///   - isNamed: ignores relationships that all holders of a role have.
    ///   - afterMs: how long it counts after its end.
    func source(
        of patient: Identifier, by caller: AccessCaller, isNamed: Bool, nowMs: UInt64,
        afterMs: UInt64
    ) throws -> Digest? {
        let person = caller.person
        let ms = Int64(clamping: nowMs)
        let afterMs = Int64(clamping: afterMs)
        let asked = Asked(about: patient, person: person, isNamed: isNamed)
        return try recall(\.answers, asked, nowMs) {
            try index.treatment(
                of: patient, by: person, holding: isNamed ? [] : caller.roleNames, atMs: ms,
                afterMs: afterMs, isNamed: isNamed)
                ?? duty(for: patient, of: caller, isNamed: isNamed, atMs: ms)
                ?? index.registration(
                    of: patient, with: person, atMs: ms, afterMs: afterMs, isNamed: isNamed)
        }
    }

    /// Somebody who is at a patient's ward only by their own entry has opened her chart.
    private func duty(
        for patient: Identifier, of caller: AccessCaller, isNamed: Bool, atMs ms: Int64
    ) throws -> Digest? {
        let person = caller.person
        let visits = try index.currentVisits(of: patient, atMs: ms)
        let source =
            try isNamed
            ? index.assignment(among: visits, of: person, atMs: ms)
            : index.duty(for: patient, of: person, holding: caller.roles, atMs: ms, during: visits)
        guard source != nil else { return nil }
        let held =
            try visits
            .flatMap { try index.assignments(at: index.places(around: $0.locations)) }
            .filter { try index.people(behind: $0.reference, atMs: ms).contains(person) }
        let isOwnEntry = try held.allSatisfy { row in
            RoleMark.isWritten(by: person, try index.ask { try $0.entries(row.record) })
        }
        return isOwnEntry && !held.isEmpty ? OpeningReason.joinedBasis : source
    }

    /// Whether somebody is in a care team now.
    func isMember(_ person: Identifier, of team: Identifier, nowMs: UInt64) throws -> Bool {
        try recall(\.members, Asked(about: team, person: person), nowMs) {
            try index.isMember(person, ofTeam: team, atMs: Int64(clamping: nowMs))
        }
    }

    private func recall<Answer: Sendable>(
        _ answers: any WritableKeyPath<State, [Asked: Answer]> & Sendable, _ asked: Asked,
        _ nowMs: UInt64, _ find: () throws -> Answer
    ) throws -> Answer {
        let sequence = changes.sequence
        let known = state.withLock { state in
            // After the clock is set back, the cache must not stay valid until it catches up.
            let isWrong = state.untilMs > nowMs + Treatments.rememberedMs
            if state.sequence != sequence || state.untilMs < nowMs || isWrong
                || state[keyPath: answers].count >= Treatments.answersMax
            {
                state = State(sequence: sequence, untilMs: nowMs + Treatments.rememberedMs)
            }
            return state[keyPath: answers][asked]
        }
        if let known { return known }
        let found = try find()
        state.withLock { state in
            guard state.sequence == sequence else { return }
            state[keyPath: answers].updateValue(found, forKey: asked)
        }
        return found
    }
}
