import CairnKit
import Terminology

/// Remembers whom a recall list had for each reader, and whose records were written since. It is
/// held only in memory, has only ids, and is no permission to show anybody.
final class KeptRecalls: Sendable {
    /// A patient on a list.
    struct Member {
        /// The record of her Patient.
        let patient: Identifier
        let subject: Identifier
        var match: DiagnosisGroup.Match
    }

    /// What a search of all patients found.
    struct Answer {
        /// By family name.
        var members: [Member] = []
        /// The diagnosis's codes that some Condition has.
        var codes: Set<TokenMatch> = []
        /// Whether the first search finds nothing, not even about somebody who needs no recall.
        var findsNobody = true
    }

    /// What an answer depends on, besides the patients' records.
    struct Basis: Equatable {
        let listVersion: UInt32
        let caller: AccessCaller
        /// `RuleTable.changes`, if any rule may hide a patient.
        let ruleChanges: Int?
    }

    /// What was written or erased since an answer was last taken.
    struct Changes {
        var subjects: Set<Identifier> = []
        /// The `code` entries of Conditions.
        var codings: Set<SearchValue> = []
    }

    private struct Entry {
        let basis: Basis
        let untilMs: Int64
        /// `nil` while a request has it.
        var answer: Answer?
        var changes = Changes()

        mutating func add(_ more: Changes, erased: Set<Identifier>) {
            changes.subjects.formUnion(more.subjects)
            changes.codings.formUnion(more.codings)
            if !erased.isEmpty { answer?.members.removeAll { erased.contains($0.patient) } }
        }
    }

    /// Time alone changes a list too: a test grows old, or a treatment relationship ends.
    private static let lifetime = Duration.hours(1)
    /// More changed patients do not fit one query, and everybody is searched again.
    private static let changedMax = IndexLimits.pageRowsMax

    private let entries = Mutex<[String: Entry]>([:])

    init(_ index: RecordIndex) {
        index.observe { [weak self] in self?.note($0) }
    }

    /// Hands out an answer until `keep` returns it; `nil` if the caller has to search. Changes are
    /// collected from now on in both cases. The caller MUST have the turn for `name`.
    func take(_ name: String, _ basis: Basis, nowMs: Int64) -> (answer: Answer, changes: Changes)? {
        entries.withLock { entries -> (answer: Answer, changes: Changes)? in
            entries = entries.filter { $0.value.untilMs > nowMs }
            guard let entry = entries[name], entry.basis == basis, let answer = entry.answer else {
                entries[name] = Entry(basis: basis, untilMs: nowMs + Self.lifetime.signedMs)
                return nil
            }
            entries[name] = Entry(basis: basis, untilMs: entry.untilMs)
            return (answer: answer, changes: entry.changes)
        }
    }

    func keep(_ answer: Answer, as name: String) {
        entries.withLock { $0[name]?.answer = answer }
    }

    private func note(_ written: [FoundRecord]) {
        guard entries.withLock({ !$0.isEmpty }) else { return }
        var changes = Changes(subjects: Set(written.compactMap(\.data.subject)))
        var erased = Set<Identifier>()
        for found in written {
            if found.row.type == "Patient", found.data.entries == nil {
                erased.insert(found.row.record)
            } else if found.row.type == "Condition", let indexed = found.data.entries {
                changes.codings.formUnion(indexed.filter { $0.parameter == "code" }.map(\.value))
            }
        }
        entries.withLock { [changes, erased] entries in
            for name in Array(entries.keys) { entries[name]?.add(changes, erased: erased) }
            entries = entries.filter { $0.value.changes.subjects.count <= Self.changedMax }
        }
    }
}
