package import Contracts
package import LedgerCore
import RecordStore
import SearchIndex
import Synchronization

/// What is in force, or will be, about each patient, as the decision reads it. Derived from the
/// ledger, terms and records.
///
/// It lies in the query index, so that nothing is read at a start, and only what may speak to a
/// caller is read for them. A rule is durable like the rest of the index: the newest may be gone
/// after a loss of power, and an index that is built anew has none. Whoever knows rules puts them
/// here before they say that they have done so, and all of them again into a new index.
package final class RuleTable: Sendable {
    private struct Asked: Hashable {
        let subject: Identifier
        let caller: AccessCaller
    }
    private struct State {
        /// What was asked for lately, and what before that.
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

        /// When it is full, what nobody asked for since the last time goes.
        mutating func keep(_ rules: [AccessRule], for asked: Asked) {
            if recent.count >= recentMax || recentRules >= recentRulesMax {
                (former, recent, recentRules) = (recent, [:], 0)
            }
            recent[asked] = rules
            recentRules += rules.count
        }
    }
    private let index: RecordIndex
    /// Whose node this is.
    private let member: Identifier
    private let state: Mutex<State>
    private let writing = Mutex(())

    /// Answers kept in memory, and rules in them (some 250 bytes each): both of it twice.
    private static let recentMax = 4_096
    private static let recentRulesMax = 32_768

    init(_ index: RecordIndex, at member: Identifier) throws {
        self.index = index
        self.member = member
        state = Mutex(State(mayForbid: try index.ask { try $0.hasForbiddingRules }))
    }

    /// The rules about a patient that may speak to a caller. Of a rule that names people, only that
    /// person is told.
    ///
    /// - Parameter moment: `changes` from before the query began within which this is called. The
    ///   query sees the rules of its beginning, and what is older than a change is not remembered.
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
                .filter { $0.concerns(caller) }
        }
        state.withLock { if $0.changes == moment ?? changes { $0.keep(rules, for: asked) } }
        return rules
    }

    /// What a patient says against all that another member would get for some purposes.
    package func objections(
        of subject: Identifier, to member: Identifier, for purposes: Choice<PurposeOfUse>
    ) throws -> [AccessRule] {
        let staff = AccessCaller(
            person: member, member: member, roles: [.practitioner], attributes: [])
        return try rules(of: subject, for: staff).filter {
            $0.kind == .objection && $0.provision.purposes.meets(purposes)
        }
    }

    /// Puts rules in the place of those that the same source had about a patient.
    package func put(_ rules: [AccessRule], from source: Digest, about subject: Identifier) throws {
        try put([(rules, source, subject)])
    }

    /// The same for many at once: all of it or nothing.
    package func put(
        _ all: [(rules: [AccessRule], source: Digest, subject: Identifier)]
    ) throws {
        let all = all.map { rules, source, subject in
            SourcedRules(from: source, about: subject, rules.flatMap { $0.stored(at: member) })
        }
        try change { try $0.setRules(all) }
    }

    /// Where all that is here comes from.
    package func sources() throws -> Set<Digest> { try index.ask { try $0.ruleSources } }

    /// Forgets all rules of a source.
    package func remove(_ source: Digest) throws { try change { try $0.removeRules(from: source) } }

    private func change(_ body: (SearchIndex.Index) throws -> Void) throws {
        try writing.withLock { _ in
            try index.ask(body)
            // Whoever cannot know is careful.
            let mayForbid = (try? index.ask { try $0.hasForbiddingRules }) ?? true
            state.withLock { $0 = State(mayForbid: mayForbid, changes: $0.changes + 1) }
        }
    }

    /// Whether any rule here may hide something from somebody whom a role would let see it.
    package var mayForbid: Bool { state.withLock { $0.mayForbid } }

    /// Goes up with every change: whoever keeps a decision asks whether it still holds.
    package var changes: Int { state.withLock { $0.changes } }
}

extension AccessRule {
    /// One row for each person that it names, else one. What is for people of this member lies
    /// where what is for everybody lies: most who ask are among them.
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
