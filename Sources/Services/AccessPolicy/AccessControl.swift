package import AccessAudit
import CivilTime
package import Contracts
package import Identity
package import LedgerCore
package import LedgerRuntime
package import NodeSupport
package import RecordStore
import Replication
import SearchIndex
package import Synchronization

/// A node's policy decision point: decides who may do what with a record, from roles, the member's
/// policy, consents and shares.
///
/// Most code does not call `decide`, which writes no audit event, but reads through a
/// ``RecordReader``. A route handler is given one. Other code that reads on a person's behalf
/// creates its own, and must settle the trail before any data leaves the node:
///
/// ```swift
/// let request = AccessRequest(caller, purpose: .treat, workstation: "ward-3")
/// let trail = access.trail()
/// let reader = try access.reader(request, trail, access.records)
/// let patient = try await reader.read(type: "Patient", id: "ada")
/// try await trail.settle(reader.request)  // Makes the audit events durable.
/// ```
///
/// A refused read is noted in the trail too, and is stored only if the trail is settled after the
/// error. The rules are described in docs/reference/access-rules.md.
package final class AccessControl: Sendable {
    package let rules: RuleTable
    /// The audit log.
    package let log: AccessLog
    /// The services of features; the node owns them.
    package unowned let services: FeatureServices
    /// Lets a feature choose the member that receives the audit event for a read of a local record.
    package let addressee = Mutex(Addressee())
    /// Set once, when all features are open.
    package let ruleSources = Mutex<[any AccessRuleSource]>([])
    package let records: Records
    package let identity: NodeIdentity
    package let directory: DataDirectory
    package let shares: ShareTable
    private let treatments: Treatments
    package let waitingWork = WaitingWork()
    let openings = ChartOpenings()
    let soleClinician: SoleClinician
    let unknownPatients = UnknownPatients()
    /// Rate limiter for key and membership changes.
    let governing = Mutex(RateLimiter())
    package let clock: @Sendable () -> UInt64
    /// This member's policy, cached for one block height.
    private let known = Mutex<Known?>(nil)
    private let questions = Mutex(RateLimiter())
    /// Rate limit cost of a request, in audit events: a burst of 256, then one a minute.
    private static let questionReceipts = 64

    private struct Known {
        let height: UInt64
        var environment: PolicyEnvironment
        let silenceMs: UInt64
        /// How long a treatment counts after its end.
        let afterMs: UInt64
    }

    package init(
        _ records: Records, _ identity: NodeIdentity, _ directory: DataDirectory,
        shares: ShareTable, log: AccessLog, services: FeatureServices,
        clock: @escaping @Sendable () -> UInt64
    ) throws {
        rules = try RuleTable(records.index, at: identity.member)
        self.log = log
        self.records = records
        self.identity = identity
        self.directory = directory
        self.shares = shares
        self.clock = clock
        self.services = services
        treatments = Treatments(records.index, records.committer.indexer.changes)
        soleClinician = SoleClinician(of: identity.member, directory)
    }

    package var state: LedgerState { records.state }
    package var member: Identifier { identity.member }

    /// The policy environment for all decisions of one request.
    package func environment() throws -> PolicyEnvironment {
        let known = try read()
        var environment = known.environment
        environment.isCurrent = records.hearing.isValid(atMostMs: known.silenceMs)
        return environment
    }

    /// Why copies (or sensitive copies) are unavailable without a quorum lease; `nil` if readable.
    func silence(isSensitive: Bool = false) throws -> NodeError? {
        records.hearing.silence(atMostMs: try read().silenceMs, isSensitive: isSensitive)
    }

    /// How long a treatment counts after its end, in ms.
    package var treatmentMs: UInt64 { get throws { try read().afterMs } }

    /// Reads the policy once per block, since every request needs it.
    private func read() throws -> Known {
        // The state may be ahead of this height, never behind it.
        let height = records.committer.engine.heads.height
        if let known = known.withLock({ $0 }), known.height == height { return known }
        let policy = try state.accessPolicy(of: member)
        var found = Known(
            height: height, environment: PolicyEnvironment(member: member),
            silenceMs: policy.staleMs,
            afterMs: Duration.days(policy.relationshipDays == 0 ? 30 : policy.relationshipDays).ms)
        found.environment.model =
            PolicyEnvironment.Model(rawValue: try state.parameters().sharing) ?? .relationship
        found.environment.needsRelationship = policy.needsRelationship
        found.environment.needsNaming = policy.needsRelationship
        found.environment.limitsRoles = try state.overlay.hasLeastPrivilege(
            member, in: identity.genesis)
        found.environment.restricted = Choice(bits: policy.restricted)
        known.withLock { [found] in $0 = found }
        return found
    }

    /// The caller with their ledger attributes and custom roles.
    package func caller(_ caller: Caller) throws -> AccessCaller {
        let person = try PeopleDirectory(state: state).person(caller.person)
        return AccessCaller(
            person: caller.person, member: caller.member, roles: caller.roles,
            attributes: (person?.attributes ?? []) + (person?.ownRoles.map(\.text) ?? []))
    }

    /// Rate-limits release requests and signed commands. A request's terms stay for a day, and
    /// preparing a consent scans them all, as opening an inbox scans all releases.
    ///
    /// - Throws: `NodeError.busy`.
    package func requireRoom(forQuestionOf caller: Caller) throws {
        try questions.withLock {
            try $0.take(AccessControl.questionReceipts, of: caller, at: member)
        }
    }

    /// Decides access to one record.
    ///
    /// - Parameters:
    ///   - moment: see `RuleTable.rules`.
    ///   - granted: extra rules for this request only.
    ///   - steps: the decision steps that apply to the caller.
    package func decide(
        _ data: AccessedData, _ operation: AccessOperation, for request: AccessRequest,
        _ caller: AccessCaller, at environment: PolicyEnvironment, since moment: Int? = nil,
        granted: [AccessRule] = [], steps: [AccessStep] = AccessStep.allCases
    ) throws -> AccessDecision {
        func decide(isWhole: Bool) throws -> AccessDecision {
            try self.decide(
                data, operation, request, caller, environment, moment, granted, steps,
                isWhole: isWhole)
        }
        let decision = try decide(isWhole: false)
        guard decision.isPermitted, let share = data.share, decision.source != share,
            try isAboutUnclassified(copy: data)
        else { return decision }
        return try decide(isWhole: true)
    }

    /// - Parameter isWhole: whether another share counts only if it would bring the whole copy.
    private func decide(
        _ data: AccessedData, _ operation: AccessOperation, _ request: AccessRequest,
        _ caller: AccessCaller, _ environment: PolicyEnvironment, _ moment: Int?,
        _ granted: [AccessRule], _ steps: [AccessStep], isWhole: Bool
    ) throws -> AccessDecision {
        var question = try question(data, operation, request, caller, environment)
        var rules = try rules(about: data.subject, for: caller, since: moment, granted: granted)
        if let id = data.share {
            guard let share = shares.share(id), let custodian = Identifier(share.custodian) else {
                return .shareOver
            }
            question.custodian = custodian
            // Staff must be able to find a Patient before they can record a visit.
            question.isTreating = data.type == "Patient"
            // Local consents do not extend what another member has shared.
            rules.removeAll { ![.emergency, .objection, .duty].contains($0.kind) }
            for source in ruleSources.withLock({ $0 }) {
                rules += try source.rules(of: data, under: id, share)
            }
            if isWhole { rules.removeAll { $0.source != id && !$0.takesUnclassified(data) } }
        }
        // Break-glass rules lapse if the caller lost the role, or if a clock that was ahead set
        // their end too far away.
        let latestMs = caller.isClinical ? question.timeMs + 2 * Emergencies.lastsMs : 0
        rules.removeAll { $0.kind == .emergency && $0.untilMs > latestMs }
        // Demographics and files have no clinical date, so date ranges do not apply.
        question.isTimeless = data.type == "Patient" || data.type == "Binary"
        if rules.contains(where: \.namesTeams) {
            question.caller.teams = try Set(rules.flatMap(\.teams)).sorted().filter {
                try treatments.isMember(caller.person, of: $0, nowMs: clock())
            }
        }
        if rules.contains(where: \.namesContexts) {
            question.contexts = try data.contexts ?? records.contexts.ids(of: data)
        }
        // A file's patient is that of the records that reference it.
        question.isAboutNobody = data.subject == nil && data.type != "Binary"
        var decision = Access.decide(question, at: environment, under: rules, steps: steps)
        if decision.step == .share, environment.needsRelationship, !question.isTreating,
            data.subject != nil
        {
            // What was shared with all staff for treatment is for those who treat the patient here.
            let others = rules.filter { !$0.isTreatmentShare(with: member) }
            decision = Access.decide(question, at: environment, under: others, steps: steps)
        }
        guard decision.missing.contains(.relationship),
            let widened = try self.rules(rules, ifTreating: data, caller, at: environment)
        else { return decision }
        question.isTreating = true
        return Access.decide(question, at: environment, under: widened, steps: steps)
    }

    /// What is asked about a record, as far as that does not depend on the rules.
    private func question(
        _ data: AccessedData, _ operation: AccessOperation, _ request: AccessRequest,
        _ caller: AccessCaller, _ environment: PolicyEnvironment
    ) throws -> AccessQuestion {
        var question = AccessQuestion(
            caller, request.purpose, operation, record: data.record, custodian: member,
            timeMs: clock())
        question.isInScope = try isInScope(data, request, caller)
        question.isOwn = request.isOwn(data)
        question.sensitivity = data.sensitivity
        question.dataMs = data.dataMs
        if environment.limitsRoles, RoleLimits.apply(to: caller),
            !data.sensitivity.isEmpty || !environment.unlimitedTypes.contains(data.type)
        {
            question.roleFit = try RoleLimits.fit(data, caller) {
                try data.entries ?? records.index.ask { try $0.entries(data.record) }
            }
        }
        return question
    }

    private func isInScope(_ data: AccessedData, _ request: AccessRequest, _ caller: AccessCaller)
        throws -> Bool
    {
        try request.caller.scope?.allows(
            data.type, request.interactions,
            isPatients: request.isOfLaunch(
                data.type, about: data.subject, for: request.interactions),
            matches: {
                try records.index.matches(
                    $0, data, isStaff: caller.isStaff || request.own.isEmpty)
            }) ?? true
    }

    /// The rules for a caller who treats a record's patient at this member; `nil` for any other.
    private func rules(
        _ rules: [AccessRule], ifTreating data: AccessedData, _ caller: AccessCaller,
        at environment: PolicyEnvironment
    ) throws -> [AccessRule]? {
        guard let subject = data.subject, caller.member == member, caller.isStaff else {
            return nil
        }
        guard data.share != nil else {
            let isNamed = environment.needsNaming && !data.sensitivity.isEmpty
            return try treatment(of: subject, by: caller, isNamed: isNamed).map { rules + [$0] }
        }
        guard
            try subjects(ofPersonWith: subject)
                .contains(where: { try treatment(of: $0, by: caller) != nil })
        else { return nil }
        // A share that one person requested also serves the patient's treating team.
        return rules.map { rule in
            var rule = rule
            if rule.kind == .share { rule.provision.whom = .people([caller.person]) }
            return rule
        }
    }

    /// All rules about a patient's local records that may apply to a caller.
    func rules(
        about subject: Identifier?, for caller: AccessCaller, since moment: Int?,
        granted: [AccessRule]
    ) throws -> [AccessRule] {
        guard let subject else { return granted }
        return try rules.rules(of: subject, for: caller, since: moment) + granted
            + ruleSources.withLock { $0 }.flatMap { $0.rules(of: subject, for: caller) }
    }

    /// Whether a share is still in force.
    func isShared(_ share: Digest) -> Bool {
        shares.share(share).map { !$0.isOver(atMs: clock()) } ?? false
    }

    /// The implicit rule for a treatment relationship: one for which the caller has given a reason,
    /// one that this member's records show, or work that waits for the caller.
    ///
    /// - Parameter isNamed: ignores relationships that all holders of a role have.
    func treatment(
        of subject: Identifier, by caller: AccessCaller, isNamed: Bool = false
    ) throws -> AccessRule? {
        guard caller.member == member, caller.isStaff,
            let source = try openings.reason(for: subject, by: caller.person, nowMs: clock())?.basis
                ?? treatments.source(
                    of: subject, by: caller, isNamed: isNamed, nowMs: clock(),
                    afterMs: try read().afterMs)
                ?? (isNamed
                    ? nil
                    : waitingWork.basis(
                        for: subject, caller.person, holding: caller.roles, nowMs: clock()))
        else { return nil }
        if source == OpeningReason.joinedBasis {
            openings.noteJoining(subject, by: caller.person, nowMs: clock())
        }
        var provision = AccessRule.Provision(.people([caller.person]))
        // Classes that the member restricts were refused in an earlier step.
        provision.sensitivity = .all
        return AccessRule(.relationship, source: source, provision)
    }
}

extension AccessRule {
    fileprivate func isTreatmentShare(with member: Identifier) -> Bool {
        kind == .share && provision.whom == .staff(of: member)
            && provision.purposes.contains(.treat)
    }
}

extension AccessCaller {
    /// Whether the caller has a clinical role, and so may break the glass or open a chart.
    var isClinical: Bool { roles.contains(where: \.isClinical) }
}

extension Role {
    /// Any role that writes records, except that of a registration clerk.
    var isClinical: Bool { self != .registrationClerk && Role.recordAuthors.contains(self) }
}
