import FoundationEssentials
package import LedgerCore
import Synchronization

/// Tracks which patients' records changed recently, so that pollers can skip the others.
package final class PatientChanges: Sendable {
    private struct State {
        /// Goes up with every change.
        var sequence: UInt64 = 0
        var newest: [Identifier: UInt64] = [:]
        /// The sequence number assumed for patients not in `newest`.
        var floor: UInt64 = 0
        /// The oldest write time since the last `takeOldestMs()`.
        var oldestMs = Int64.max
        /// Patients whose guardians may have changed, with the sequence number.
        var guarded: [Identifier: UInt64] = [:]
        /// Patients whose care participants may have changed; `nil` until `takeTreated()` runs.
        var treated: Set<Identifier>?
    }

    private let state = Mutex(State())

    /// Patients that are remembered, 40 bytes each.
    private static let patientsMax = 65_536

    /// Records newly indexed versions.
    ///
    /// - Parameter former: the previous patients of refiled records.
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

    /// Patients whose guardians need rechecking, with the change's sequence number.
    package var guarded: [Identifier: UInt64] { state.withLock { $0.guarded } }

    /// Queues a patient's guardians for rechecking.
    package func noteGuardian(of patient: Identifier) {
        state.withLock { state in
            // A new sequence number, since a check in progress may have missed this.
            state.sequence += 1
            state.guarded[patient] = state.sequence
        }
    }

    /// Marks a patient's guardians as checked, unless they changed again.
    package func settle(_ patient: Identifier, _ change: UInt64) {
        state.withLock { if $0.guarded[patient] == change { $0.guarded[patient] = nil } }
    }

    /// Queues a patient's care participants for rechecking.
    package func noteTreatment(of patient: Identifier) {
        state.withLock { _ = $0.treated?.insert(patient) }
    }

    /// Patients whose care participants may have changed since the last call.
    package func takeTreated() -> Set<Identifier> {
        state.withLock { state in
            defer { state.treated = [] }
            return state.treated ?? []
        }
    }

    /// The oldest write time among the versions indexed since the last call.
    package func takeOldestMs() -> Int64 {
        state.withLock { state in
            defer { state.oldestMs = .max }
            return state.oldestMs
        }
    }

    /// How many changes there were, also of records that are about no patient.
    package var sequence: UInt64 { state.withLock { $0.sequence } }

    /// An upper bound on the sequence number of a patient's last change.
    package func newest(of patient: Identifier) -> UInt64 {
        state.withLock { $0.newest[patient] ?? $0.floor }
    }
}
