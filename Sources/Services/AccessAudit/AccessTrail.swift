package import Contracts
package import LedgerCore
import Synchronization

/// What one request saw of one patient, or was refused.
package struct AccessNote: Hashable, Sendable {
    /// What was done.
    package enum Kind: String, Sendable, CaseIterable {
        case listing, opening, export, refusal
        /// Not a read: a decision to erase records.
        case erasure
    }

    package var kind: Kind
    /// `Sidecar.patient`; `nil`: about nobody, or nothing was found.
    package var subject: Identifier?
    /// The step of the decision and the basis; no step: no basis was found.
    package var step: AccessStep?
    package var source: Digest?
    package var records: [Identifier] = []
    /// The custodian, if the records are copies.
    package var custodian: Identifier?
    /// Whether none of the records is sensitive, as far as the trail was told. It is not stored.
    package fileprivate(set) var isOrdinary = false

    package init(_ kind: Kind, of subject: Identifier?, _ decision: AccessDecision?) {
        self.kind = kind
        self.subject = subject
        step = decision?.step
        source = decision?.source
    }
}

/// Collects a request's reads into one audit event per patient, stored before the response leaves.
package final class AccessTrail: Sendable {
    /// Returns once the audit events are durable.
    package typealias Keep = @Sendable (AccessRequest, [AccessNote]) async throws -> Void

    private struct State {
        var notes: [AccessNote] = []
        /// Indices into `notes`, keyed by the note without its records.
        var places: [AccessNote: Int] = [:]
        /// The last note added, which enters `places` only once a different one follows.
        var last: (note: AccessNote, place: Int)?

        mutating func place(of note: AccessNote) -> Int? {
            guard let last else { return nil }
            if last.note == note { return last.place }
            places[last.note] = last.place
            return places[note]
        }
    }
    private let state = Mutex(State())
    private let keep: Keep

    package init(keep: @escaping Keep) { self.keep = keep }

    /// Notes an access. Each refused or absent record gets its own audit event, so that counting
    /// events cannot tell the two apart.
    ///
    /// - Parameter isOrdinary: whether the record is known not to be sensitive.
    package func add(_ note: AccessNote, record: Identifier? = nil, isOrdinary: Bool = false) {
        state.withLock { state in
            let known = note.kind == .refusal ? nil : state.place(of: note)
            let place = known ?? state.notes.count
            if known == nil { state.notes.append(note) }
            if note.kind != .refusal { state.last = (note, place) }
            let wasOrdinary = known == nil ? note.records.isEmpty : state.notes[place].isOrdinary
            state.notes[place].isOrdinary = wasOrdinary && isOrdinary
            // Collapse consecutive repeats, as from bundle entries.
            if let record, state.notes[place].records.last != record {
                state.notes[place].records.append(record)
            }
        }
    }

    /// What was opened since the last `settle`.
    package var openings: [AccessNote] {
        state.withLock { $0.notes.filter { $0.kind == .opening } }
    }

    /// Stores audit events for everything noted since the last call.
    package func settle(_ request: AccessRequest) async throws {
        let notes = state.withLock { state in
            defer { state = State() }
            return state.notes
        }
        if !notes.isEmpty { try await keep(request, notes) }
    }
}

/// Is told of audit events once they are durable. It decodes them only if it needs them.
///
/// This is a struct because a bare closure in a `Mutex` gains a further thunk at each access, until
/// calling it overflows the stack.
package struct AuditWatcher: Sendable {
    let notify: @Sendable (_ events: [NewEvent]) -> Void

    package init(_ notify: @escaping @Sendable ([NewEvent]) -> Void) {
        self.notify = notify
    }
}
