import HTTPKit
import Localization
import NodeSupport
import RecordStore
import Synchronization

/// What the forms of one request share: what was posted, what its user had seen, and what the forms
/// of the response pass on.
final class FormRequest: Sendable {
    /// Set while a page is answered.
    @TaskLocal static var current: FormRequest?

    private struct State: Sendable {
        var values: FormValues?
        var seen: Seen?
        /// Set while the posted form's page is written again, with the token as it was posted.
        var returning: (conflict: FormConflict, posted: Seen)?
        var hasReturned = false
    }

    private let path: String
    private let query: String?
    /// From before the request read anything.
    private let start: Seen
    private let state = Mutex(State())

    init(_ call: Call, _ records: Records) {
        path = call.path
        query = call.query
        // The ledger's height is not for strangers.
        let stored: Seen? = FailureLog.attempt("reading the index's height") {
            try call.caller.map { _ in try Seen(records) }
        }
        start = stored ?? Seen()
    }

    /// What was posted, once the body is read.
    var values: FormValues? { state.withLock { $0.values } }

    /// What the posted form had seen; `nil` if it does not say.
    var seen: Seen? { state.withLock { $0.seen } }

    func receive(_ values: FormValues, seen: Seen?) {
        state.withLock { state in
            state.values = values
            state.seen = seen
        }
    }

    /// Counts versions that this request wrote as seen.
    func add(versions rows: [VersionRow]) { state.withLock { $0.seen?.add(versions: rows) } }

    func forgetSeen() { state.withLock { $0.seen = nil } }

    /// The token for a form of the response. One that continues the posted form, after an error or
    /// as its next step, passes on what that had seen.
    func token(for action: String, fields: [Field], hasDraft: Bool) -> String {
        guard leadsHere(action) else { return start.token }
        let known = state.withLock { $0 }
        var seen = known.seen ?? start
        // With another query, the handler may give the fields other initial values.
        if let query, !action.hasSuffix("?" + query) { return seen.token }
        if known.seen == nil || known.returning != nil {
            seen.removeFields()
            seen.add(fields: fields)
        } else if !hasDraft {
            seen.add(fields: fields.filter(\.isVisible))
        }
        return seen.token
    }

    private func leadsHere(_ action: String) -> Bool {
        String(action.prefix(while: { $0 != "?" })) == path
    }

    // MARK: Bringing a form back

    /// Counts a conflict's changes as seen, and has the posted form show them when it is written.
    func beginReturning(_ conflict: FormConflict) {
        state.withLock { state in
            guard let posted = state.seen else { return }
            state.returning = (conflict, posted)
            state.seen?.add(versions: conflict.versions)
            state.seen?.add(fields: conflict.fields)
        }
    }

    /// - Returns: whether the posted form was written.
    func endReturning() -> Bool {
        state.withLock { state in
            state.returning = nil
            return state.hasReturned
        }
    }

    /// The conflict and the typing to show, if this is the form that was posted.
    ///
    /// - Parameter present: what it would show otherwise.
    func returned(_ form: Form, showing present: FormValues)
        -> (conflict: FormConflict, values: FormValues)?
    {
        let known = state.withLock { $0 }
        guard let returning = known.returning, let typed = known.values, !known.hasReturned,
            leadsHere(form.action)
        else { return nil }
        // A page may have several forms with one action.
        let visible = form.fields.filter(\.isVisible)
        guard visible.isEmpty || visible.contains(where: { returning.posted.includes($0) }) else {
            return nil
        }
        state.withLock { $0.hasReturned = true }
        var conflict = returning.conflict
        let lost = returning.posted.typing(in: typed, outside: form.fields)
        if !lost.isEmpty {
            let typing = Local.joined(lost, separator: "; ")
            let sentence = localized("You typed this in fields that are no longer here: \(typing)")
            conflict.differences.append(Difference(sentences: [sentence]))
        }
        return (conflict, returning.posted.merging(typed, into: present, of: form.fields))
    }
}
