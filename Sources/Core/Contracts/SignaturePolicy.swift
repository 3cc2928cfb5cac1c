package import LedgerCore

/// Whose stamps a command needs, as data. Read and printed by people (`SignaturePolicy+Text`),
/// kept on the ledger (`SignaturePolicy+Wire`), and never larger than `Limit` allows.
package indirect enum SignaturePolicy: Hashable, Sendable {
    /// A signer who holds this role at `member`; `nil`: at the member the command concerns.
    case role(Role, at: Identifier? = nil)
    /// A signer who holds this attribute at `member`; `nil`: at the member the command concerns.
    case attribute(Attribute, at: Identifier? = nil)
    /// Anyone at this member.
    case member(Identifier)
    /// This person.
    case person(Identifier)
    case and([SignaturePolicy])
    case or([SignaturePolicy])
    /// At least so many of these. Of parts that one signer satisfies, no person fills two.
    case outOf(Int, [SignaturePolicy])
    /// The part, by stamps made within so many seconds of the proposal's beginning.
    case within(UInt32, SignaturePolicy)

    /// Someone whose own key, or whose node on their behalf, stamped.
    package struct Signer: Hashable, Sendable {
        package let person: Identifier
        package let member: Identifier
        package let roles: [String]
        /// `name=value` each.
        package var attributes: [String] = []
        /// The stamp was made no later than this, in ms since 1970; 0 where the stamps come with
        /// the command itself, so that no deadline is in question.
        package var untilMs: UInt64 = 0

        package init(
            person: Identifier, member: Identifier, roles: [String], attributes: [String] = [],
            untilMs: UInt64 = 0
        ) {
            self.person = person
            self.member = member
            self.roles = roles
            self.attributes = attributes
            self.untilMs = untilMs
        }
    }

    /// Whether the signers satisfy this policy at `member`.
    package func isMet(by signers: [Signer], at member: Identifier) -> Bool {
        standing(Ballot(approved: signers, refused: [], member: member, sinceMs: 0)) == .met
    }
}

extension SignaturePolicy {
    /// The signatures so far, with the signers' current roles.
    package struct Ballot: Sendable {
        package var approved: [Signer]
        package var refused: [Signer]
        /// The member that the command concerns.
        package var member: Identifier
        /// From when deadlines count, in ms since 1970.
        package var sinceMs: UInt64

        package init(
            approved: [Signer], refused: [Signer], member: Identifier, sinceMs: UInt64
        ) {
            self.approved = approved
            self.refused = refused
            self.member = member
            self.sinceMs = sinceMs
        }
    }

    /// A policy's status.
    package enum Standing: Hashable, Sendable {
        case met
        /// It may still be met.
        case open
        /// So much of it was refused that it cannot be met any more.
        case refused
    }

    /// This policy's status under the signatures of `ballot`.
    package func standing(_ ballot: Ballot) -> Standing { standing(ballot, untilMs: .max) }

    /// - Parameter untilMs: the earliest deadline around this part.
    private func standing(_ ballot: Ballot, untilMs: UInt64) -> Standing {
        switch self {
        case .role, .attribute, .member, .person:
            if ballot.approved.contains(where: { admits($0, ballot, untilMs: untilMs) }) {
                return .met
            }
            return ballot.refused.contains { admits($0, ballot, untilMs: .max) } ? .refused : .open
        case .and(let parts):
            let standings = parts.map { $0.standing(ballot, untilMs: untilMs) }
            if standings.contains(.refused) { return .refused }
            return standings.allSatisfy { $0 == .met } ? .met : .open
        case .or(let parts):
            let standings = parts.map { $0.standing(ballot, untilMs: untilMs) }
            if standings.contains(.met) { return .met }
            return standings.allSatisfy { $0 == .refused } ? .refused : .open
        case .outOf(let count, let parts):
            if metParts(parts, ballot, untilMs) >= count { return .met }
            let alive = parts.count - refusedParts(parts, ballot, untilMs)
            return alive < count ? .refused : .open
        case .within(let seconds, let part):
            let ends = SignaturePolicy.end(ballot.sinceMs, seconds)
            return part.standing(ballot, untilMs: min(untilMs, ends))
        }
    }

    /// A moment so many seconds later, in ms.
    package static func end(_ sinceMs: UInt64, _ seconds: UInt32) -> UInt64 {
        let (end, overflow) = sinceMs.addingReportingOverflow(UInt64(seconds) * 1000)
        return overflow ? .max : end
    }

    /// How many parts are met when no person fills two of those that one signer satisfies.
    private func metParts(
        _ parts: [SignaturePolicy], _ ballot: Ballot, _ untilMs: UInt64
    ) -> Int {
        var nested = 0
        var candidates = [[Int]]()
        for part in parts {
            guard let ways = part.single(ballot.sinceMs) else {
                if part.standing(ballot, untilMs: untilMs) == .met { nested += 1 }
                continue
            }
            candidates.append(
                ballot.approved.indices.filter { place in
                    ways.contains { leaf, ends in
                        leaf.admits(ballot.approved[place], ballot, untilMs: min(untilMs, ends))
                    }
                })
        }
        return nested + Matching(candidates).size
    }

    /// How many parts are refused when no person refuses two of those that one signer satisfies.
    private func refusedParts(
        _ parts: [SignaturePolicy], _ ballot: Ballot, _ untilMs: UInt64
    ) -> Int {
        let refused = parts.filter { $0.standing(ballot, untilMs: untilMs) == .refused }
        let single = refused.compactMap { $0.single(ballot.sinceMs) }
        let candidates = single.map { ways in
            ballot.refused.indices.filter { place in
                ways.contains { $0.0.admits(ballot.refused[place], ballot, untilMs: .max) }
            }
        }
        return refused.count - single.count + Matching(candidates).size
    }

    /// If a single signer can satisfy this part, its alternative leaves and their deadlines.
    private func single(_ sinceMs: UInt64) -> [(SignaturePolicy, UInt64)]? {
        switch self {
        case .role, .attribute, .member, .person: return [(self, .max)]
        case .within(let seconds, let part):
            let end = SignaturePolicy.end(sinceMs, seconds)
            return part.single(sinceMs)?.map { ($0, min($1, end)) }
        case .or(let parts), .outOf(1, let parts):
            let ways = parts.compactMap { $0.single(sinceMs) }
            return ways.count == parts.count ? ways.flatMap { $0 } : nil
        case .and(let parts): return parts.count == 1 ? parts[0].single(sinceMs) : nil
        case .outOf: return nil
        }
    }

    /// Whether this leaf speaks of that signer, whose stamp was made in time.
    func admits(_ signer: Signer, _ ballot: Ballot, untilMs: UInt64) -> Bool {
        guard signer.untilMs <= untilMs else { return false }
        switch self {
        case .role(let role, let member):
            return signer.member == member ?? ballot.member && signer.roles.contains(role.rawValue)
        case .attribute(let attribute, let member):
            return signer.member == member ?? ballot.member
                && signer.attributes.contains(attribute.text)
        case .member(let member): return signer.member == member
        case .person(let person): return signer.person == person
        case .and, .or, .outOf, .within: return false
        }
    }
}

extension SignaturePolicy {
    /// A part that one signer satisfies, and its deadline in seconds.
    struct Leaf: Hashable {
        let policy: SignaturePolicy
        /// `.max` means no deadline.
        let seconds: UInt32

        /// Its deadline in ms since 1970, where the proposal began at `sinceMs`.
        func end(_ sinceMs: UInt64) -> UInt64 {
            seconds == .max ? .max : SignaturePolicy.end(sinceMs, seconds)
        }
    }

    /// All parts that one signer satisfies, in order.
    var leaves: [Leaf] { leaves(within: .max) }

    private func leaves(within seconds: UInt32) -> [Leaf] {
        switch self {
        case .role, .attribute, .member, .person: [Leaf(policy: self, seconds: seconds)]
        case .and(let parts), .or(let parts), .outOf(_, let parts):
            parts.flatMap { $0.leaves(within: seconds) }
        case .within(let own, let part): part.leaves(within: min(own, seconds))
        }
    }

    /// What one more stamp would do.
    package enum Use { case counts, needless, stranger }

    /// Whether `signer`'s approval or refusal adds anything to `ballot`.
    ///
    /// A leaf with as many signers as the policy has leaves can always be filled, so more are
    /// needless. This bounds the signatures that a proposal stores.
    package func use(of signer: Signer, approves: Bool, _ ballot: Ballot) -> Use {
        let leaves = leaves
        func admits(_ leaf: Leaf, _ signer: Signer) -> Bool {
            leaf.policy.admits(
                signer, ballot, untilMs: approves ? leaf.end(ballot.sinceMs) : .max)
        }
        let own = leaves.filter { admits($0, signer) }
        guard !own.isEmpty else { return .stranger }
        let others = approves ? ballot.approved : ballot.refused
        let isOpen = own.contains { leaf in others.count { admits(leaf, $0) } < leaves.count }
        return isOpen ? .counts : .needless
    }
}

extension SignaturePolicy {
    /// When stamps for a part come too late, in ms since 1970; one for each part with a deadline.
    ///
    /// - Parameter sinceMs: the beginning of the proposal's window.
    package func deadlines(sinceMs: UInt64) -> [UInt64] {
        leaves.filter { $0.seconds != .max }.map { $0.end(sinceMs) }
    }

    /// Whether signatures made from `nowMs` on can still satisfy this policy. Parts past their
    /// deadline count only with the signatures that they have.
    func isReachable(_ ballot: Ballot, fromMs nowMs: UInt64, untilMs: UInt64 = .max) -> Bool {
        func isOver(_ part: SignaturePolicy) -> Bool {
            part.leaves.allSatisfy { min(untilMs, $0.end(ballot.sinceMs)) < nowMs }
        }
        func isReachable(_ part: SignaturePolicy) -> Bool {
            part.isReachable(ballot, fromMs: nowMs, untilMs: untilMs)
        }
        if isOver(self) { return standing(ballot, untilMs: untilMs) == .met }
        switch self {
        case .role, .attribute, .member, .person: return true
        case .and(let parts): return parts.allSatisfy(isReachable)
        case .or(let parts): return parts.contains(where: isReachable)
        case .outOf(let count, let parts):
            let met = metParts(parts.filter(isOver), ballot, untilMs)
            return met + parts.count { !isOver($0) && isReachable($0) } >= count
        case .within(let seconds, let part):
            let ends = SignaturePolicy.end(ballot.sinceMs, seconds)
            return part.isReachable(ballot, fromMs: nowMs, untilMs: min(untilMs, ends))
        }
    }
}

/// A maximum bipartite matching of parts to signers, by augmenting paths (Kuhn). Parts are tried in
/// order, so that every node gets the same result.
private struct Matching {
    private(set) var size = 0
    private var partOf: [Int: Int] = [:]

    /// - Parameter candidates: for each part, who may fill it.
    init(_ candidates: [[Int]]) {
        for part in candidates.indices {
            var tried = Set<Int>()
            if place(part, candidates, &tried) { size += 1 }
        }
    }

    private mutating func place(
        _ part: Int, _ candidates: [[Int]], _ tried: inout Set<Int>
    ) -> Bool {
        for candidate in candidates[part] where tried.insert(candidate).inserted {
            guard let other = partOf[candidate] else {
                partOf[candidate] = part
                return true
            }
            if place(other, candidates, &tried) {
                partOf[candidate] = part
                return true
            }
        }
        return false
    }
}
