package import Contracts
package import LedgerCore
import Synchronization

/// What one request came to know of one patient, or was refused.
package struct AccessNote: Hashable, Sendable {
    /// What was done.
    package enum Kind: String, Sendable, CaseIterable {
        case listing, opening, export, refusal
        /// No read: it was decided that records go for good.
        case erasure
    }

    package var kind: Kind
    /// `Sidecar.patient`; `nil`: about nobody, or nothing was found.
    package var subject: Identifier?
    /// The step of the decision and the basis; no step: no basis was found.
    package var step: AccessStep?
    package var source: Digest?
    package var records: [Identifier] = []
    /// Of copies, the member that keeps the records.
    package var custodian: Identifier?

    package init(_ kind: Kind, of subject: Identifier?, _ decision: AccessDecision?) {
        self.kind = kind
        self.subject = subject
        step = decision?.step
        source = decision?.source
    }
}

/// Gathers what one request reads, so that it leaves one receipt for each patient, before any of it
/// goes out.
package final class AccessTrail: Sendable {
    /// Returns once the receipts are durable.
    package typealias Keep = @Sendable (AccessRequest, [AccessNote]) async throws -> Void

    private struct State {
        var notes: [AccessNote] = []
        /// Places of notes that have no records yet, and so say the same for others.
        var places: [AccessNote: Int] = [:]
    }
    private let state = Mutex(State())
    private let keep: Keep

    package init(keep: @escaping Keep) { self.keep = keep }

    /// Takes note of a record; one that is refused or not there, too. Each of these leaves a
    /// receipt of its own: who counts receipts learns nothing of which it was.
    package func add(_ note: AccessNote, record: Identifier? = nil) {
        state.withLock { state in
            let known = note.kind == .refusal ? nil : state.places[note]
            let place = known ?? state.notes.count
            if place == state.notes.count {
                state.notes.append(note)
                state.places[note] = place
            }
            // What many entries of a bundle name in a row stands there once.
            if let record, state.notes[place].records.last != record {
                state.notes[place].records.append(record)
            }
        }
    }

    /// Has receipts kept of all that was noted since the last time.
    package func settle(_ request: AccessRequest) async throws {
        let notes = state.withLock { state in
            defer { state = State() }
            return state.notes
        }
        if !notes.isEmpty { try await keep(request, notes) }
    }
}
