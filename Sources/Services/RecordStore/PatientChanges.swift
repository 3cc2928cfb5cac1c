import FoundationEssentials
package import LedgerCore
import Synchronization

/// Of which patients records were written lately, so that nobody looks for news where there is
/// none.
package final class PatientChanges: Sendable {
    private struct State {
        /// Goes up with every change.
        var sequence: UInt64 = 0
        var newest: [Identifier: UInt64] = [:]
        /// Of patients that are not listed.
        var floor: UInt64 = 0
        /// When the oldest version was written of those that came since somebody asked.
        var oldestMs = Int64.max
        /// Patients whose guardians may have changed, with the change.
        var guarded: [Identifier: UInt64] = [:]
        /// Patients of whom it may have changed who treats them; `nil` where nobody asks.
        var treated: Set<Identifier>?
    }

    private let state = Mutex(State())

    /// Patients that are remembered, 40 bytes each.
    private static let patientsMax = 65_536

    /// Takes note of versions that are in the index.
    ///
    /// - Parameter former: patients whom some of these records were about before.
    func note(_ blocks: [PublishedBlock], leaving former: Set<Identifier> = []) {
        state.withLock { state in
            for version in blocks.flatMap(\.versions) {
                state.sequence += 1
                state.oldestMs = min(state.oldestMs, version.version.row.lastUpdatedMs)
                guard let patient = version.version.patient else { continue }
                if state.newest.count >= PatientChanges.patientsMax {
                    state.newest.removeAll()
                    state.floor = state.sequence
                }
                state.newest[patient] = state.sequence
                if version.version.row.type == GuardianMark.type {
                    state.guarded[patient] = state.sequence
                }
                if CareParticipant.places[version.version.row.type] != nil {
                    state.treated?.insert(patient)
                }
            }
            for patient in former { state.newest[patient] = state.sequence }
            state.treated?.formUnion(former)
        }
    }

    /// Patients whose guardians are to be looked at, with the change that says so.
    package var guarded: [Identifier: UInt64] { state.withLock { $0.guarded } }

    /// Has a patient's guardians looked at.
    package func noteGuardian(of patient: Identifier) {
        state.withLock { state in
            // A change of its own: whoever looks just now may have missed it.
            state.sequence += 1
            state.guarded[patient] = state.sequence
        }
    }

    /// A patient's guardians were looked at, unless they changed again.
    package func settle(_ patient: Identifier, _ change: UInt64) {
        state.withLock { if $0.guarded[patient] == change { $0.guarded[patient] = nil } }
    }

    /// Has it looked at who treats a patient.
    package func noteTreatment(of patient: Identifier) {
        state.withLock { _ = $0.treated?.insert(patient) }
    }

    /// Patients of whom it may have changed who treats them, since this was asked last.
    package func takeTreated() -> Set<Identifier> {
        state.withLock { state in
            defer { state.treated = [] }
            return state.treated ?? []
        }
    }

    /// When the oldest version was written of those that came since this was asked last.
    package func takeOldestMs() -> Int64 {
        state.withLock { state in
            defer { state.oldestMs = .max }
            return state.oldestMs
        }
    }

    /// How many changes there were, also of records that are about no patient.
    package var sequence: UInt64 { state.withLock { $0.sequence } }

    /// The newest change of a patient's records, or a later one.
    package func newest(of patient: Identifier) -> UInt64 {
        state.withLock { $0.newest[patient] ?? $0.floor }
    }
}
