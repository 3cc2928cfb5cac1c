import NodeSupport
package import Contracts
package import LedgerCore
import RecordStore
import SearchIndex
import Synchronization

/// The current and future access rules of each patient, derived from the ledger, terms and records.
///
/// They are stored in the search index, so startup loads nothing and a decision reads only the
/// caller's rules. Like the rest of the index, the newest may be lost on power failure, and a
/// rebuilt index has none. A rule's source must store it before reporting success, and again after
/// a rebuild.
package final class RuleTable: Sendable {
    private struct Asked: Hashable {
        let subject: Identifier
        let caller: AccessCaller

        /// A person's roles and attributes rarely differ, so only `==` looks at them.
        func hash(into hasher: inout Hasher) {
            hasher.combine(subject)
            hasher.combine(caller.person)
        }
    }
    private struct State {
        /// A two-generation cache.
        var recent: [Asked: [AccessRule]] = [:]
        var former: [Asked: [AccessRule]] = [:]
        var recentRules = 0
        var mayForbid: Bool
        var changes = 0

        mutating func find(_ asked: Asked) -> [AccessRule]? {
            if let rules = recent[asked] { return rules }
            guard let rules = former[asked] else { return nil }
            keep(rules, for: asked)
            return rules
        }

        /// When `recent` is full, it replaces `former`, whose entries are dropped.
        mutating func keep(_ rules: [AccessRule], for asked: Asked) {
            if recent.count >= recentMax || recentRules >= recentRulesMax {
                former = recent
                recent = [:]
                recentRules = 0
            }
            recent[asked] = rules
            recentRules += rules.count
        }
    }
    /// The patients who have a rule that may permit local staff something. It only grows until the
    /// node restarts, so that it is complete for a query on any commit.
    private struct Permits {
        /// By the person whom the rule names; `nil` for a rule that names a group.
        var subjects: [Identifier?: Set<Identifier>] = [:]
        /// Whether it has the rules from before the node started.
        var isComplete = false

        mutating func add(_ rule: AccessRule, about subject: Identifier, at own: Identifier) {
            guard rule.kind != .objection else { return }
            switch rule.provision.whom {
            case .anyone: subjects[nil, default: []].insert(subject)
            case .staff(let member), .role(_, let member), .attribute(_, let member),
                .team(_, let member):
                if member == own { subjects[nil, default: []].insert(subject) }
            case .people(let people):
                for person in people { subjects[person, default: []].insert(subject) }
            }
        }
    }
    private let index: RecordIndex
    /// This node's member.
    private let member: Identifier
    private let state: Mutex<State>
    private let writing = Mutex(())
    private let voided = Mutex<Set<Digest>>([])
    private let permits = Mutex(Permits())

    /// Cache limits per generation: lookups, and rules (about 250 bytes each).
    private static let recentMax = 4_096
    private static let recentRulesMax = 32_768

    init(_ index: RecordIndex, at member: Identifier) throws {
        self.index = index
        self.member = member
        state = Mutex(State(mayForbid: try index.ask { try $0.hasForbiddingRules }))
    }

    /// The rules about a patient that may apply to a caller. A rule that names people is returned
    /// with only the caller in it.
    ///
    /// - Parameter moment: `changes` from before the enclosing query began. That query sees a
    ///   snapshot, so its result is not cached if the rules have changed since.
    package func rules(
        of subject: Identifier, for caller: AccessCaller, since moment: Int? = nil
    ) throws -> [AccessRule] {
        let asked = Asked(subject: subject, caller: caller)
        let (known, changes) = state.withLock { ($0.find(asked), $0.changes) }
        if let known { return known }
        let audiences = [caller.person] + (caller.member == member ? [] : [caller.member])
        let rules = try index.ask { index in
            try index.rules(of: subject, for: audiences)
                .map { source, bytes in
                    guard let rule = AccessRule(source: source, bytes: bytes) else {
                        throw IndexError.altered
                    }
                    return rule
                }
                .filter { $0.concerns(caller) && !isVoid($0.source) }
        }
        state.withLock { if $0.changes == moment ?? changes { $0.keep(rules, for: asked) } }
        return rules
    }

    /// At least the patients whose rules permit one of this member's staff something. The first
    /// call reads all rules.
    func subjects(openTo person: Identifier) throws -> Set<Identifier> {
        if !permits.withLock({ $0.isComplete }) {
            try index.ask { index in
                try index.forEachRule { subject, source, bytes in
                    guard let rule = AccessRule(source: source, bytes: bytes) else {
                        throw IndexError.altered
                    }
                    permits.withLock { $0.add(rule, about: subject, at: member) }
                }
            }
        }
        return permits.withLock { permits in
            permits.isComplete = true
            return permits.subjects[nil, default: []].union(permits.subjects[person] ?? [])
        }
    }

    /// A patient's objections to another member's staff that affect any of these purposes, on any
    /// of the Patients that were merged into one.
    package func objections(
        of subject: Identifier, to member: Identifier, for purposes: Choice<PurposeOfUse>
    ) throws -> [AccessRule] {
        let staff = AccessCaller(
            person: member, member: member, roles: [.practitioner], attributes: [])
        return try ([subject] + index.merged(with: subject)).flatMap {
            try rules(of: $0, for: staff)
        }.filter {
            $0.kind == .objection && $0.provision.purposes.meets(purposes)
        }
    }

    /// Replaces a source's rules about a patient.
    package func put(_ rules: [AccessRule], from source: Digest, about subject: Identifier) throws {
        try put([(rules, source, subject)])
    }

    /// Replaces the rules of many sources atomically.
    package func put(
        _ all: [(rules: [AccessRule], source: Digest, subject: Identifier)]
    ) throws {
        permits.withLock { permits in
            for (rules, _, subject) in all {
                for rule in rules { permits.add(rule, about: subject, at: member) }
            }
        }
        let all = all.map { rules, source, subject in
            SourcedRules(from: source, about: subject, rules.flatMap { $0.stored(at: member) })
        }
        try change { try $0.setRules(all) }
    }

    /// The sources of all stored rules.
    package func sources() throws -> Set<Digest> { try index.ask { try $0.ruleSources } }

    /// Makes grants count for nothing although the ledger still has them, until the node restarts.
    package func void(_ sources: [Digest]) throws {
        try change { _ in voided.withLock { $0.formUnion(sources) } }
    }

    /// Whether `void` has named it.
    package func isVoid(_ source: Digest) -> Bool { voided.withLock { $0.contains(source) } }

    /// Forgets all rules of a source.
    package func remove(_ source: Digest) throws { try change { try $0.removeRules(from: source) } }

    private func change(_ body: (SearchIndex.Index) throws -> Void) throws {
        try writing.withLock { _ in
            try index.ask(body)
            // On error, assume that some rule forbids.
            let mayForbid = FailureLog.attempt("reading consent rules") {
                try index.ask { try $0.hasForbiddingRules }
            }
            state.withLock { $0 = State(mayForbid: mayForbid ?? true, changes: $0.changes + 1) }
        }
    }

    /// Whether any rule here may hide something from somebody whom a role would let see it.
    package var mayForbid: Bool { state.withLock { $0.mayForbid } }

    /// A change counter, for invalidating cached decisions.
    package var changes: Int { state.withLock { $0.changes } }
}

extension AccessRule {
    /// One row per named person, otherwise one. Rules for this member's staff are stored with those
    /// for everybody, since most callers are local.
    fileprivate func stored(at own: Identifier) -> [StoredRule] {
        func row(_ rule: AccessRule, for audience: Identifier?) -> StoredRule {
            StoredRule(for: audience, forbids: mayForbid, bytes: rule.bytes)
        }
        switch provision.whom {
        case .anyone: return [row(self, for: nil)]
        case .staff(let member), .role(_, let member), .attribute(_, let member),
            .team(_, let member):
            return [row(self, for: member == own ? nil : member)]
        case .people(let people):
            return Set(people).sorted().map { person in
                var rule = self
                rule.provision.whom = .people([person])
                return row(rule, for: person)
            }
        }
    }
}
