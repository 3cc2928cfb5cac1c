package import LedgerCore

/// A basis for access, such as a consent: its ledger entry combined with its off-ledger terms.
package struct AccessRule: Hashable, Sendable {
    /// What sort of basis it is.
    package enum Kind: String, Sendable, CaseIterable {
        case consent, objection, relationship, order, share, duty, emergency
    }

    package var kind: Kind
    /// The transaction that opened it, or the version that it follows from.
    package var source: Digest
    package var fromMs: UInt64 = 0
    /// 0: until it is ended.
    package var untilMs: UInt64 = 0
    /// Limits the rule to these records and `contexts`; if both are empty, all of the patient's.
    package var records: [Identifier] = []
    /// Records whose `AccessQuestion.contexts` has any of these.
    package var contexts: [Identifier] = []
    package var provision: Provision
    /// Parts for which the rule says the opposite.
    package var exceptions: [Provision] = []
    /// Sensitivity classes that the rule never affects, because its author cannot decide on them.
    package var untouched = Choice<Sensitivity>.none

    package init(_ kind: Kind, source: Digest, _ provision: Provision) {
        self.kind = kind
        self.source = source
        self.provision = provision
    }

    /// Whom a provision applies to. Naming a member means only its staff.
    package enum Whom: Hashable, Sendable {
        case anyone
        case staff(of: Identifier)
        case people([Identifier])
        case role(Role, at: Identifier)
        case attribute(Attribute, at: Identifier)
        /// A care team, by its record at that member.
        case team(Identifier, at: Identifier)
    }

    /// What is permitted or forbidden, and to whom.
    package struct Provision: Hashable, Sendable {
        package var whom: Whom
        package var purposes = Choice<PurposeOfUse>.all
        package var operations = Choice<AccessOperation>.all
        /// In a permission, the classes allowed besides ordinary data. In a prohibition, the
        /// classes forbidden; empty means all data.
        package var sensitivity = Choice<Sensitivity>.none
        package var dataFromMs = Int64.min
        package var dataUntilMs = Int64.max
        /// Limits an exception to these records and `contexts`; if both are empty, all of the
        /// rule's.
        package var records: [Identifier] = []
        /// As `AccessRule.contexts`.
        package var contexts: [Identifier] = []

        package init(_ whom: Whom) { self.whom = whom }
    }
}

extension AccessRule {
    /// Whether the rule may apply to the caller; other rules can be left out of `rules`.
    package func concerns(_ caller: AccessCaller) -> Bool {
        // Team membership changes, so it is looked up later and only for callers at that member.
        if case .team(_, let member) = provision.whom { return caller.member == member }
        return provision.whom.includes(caller)
    }

    /// Whether evaluating the rule needs `AccessCaller.teams`.
    package var namesTeams: Bool {
        provision.whom.team != nil || exceptions.contains { $0.whom.team != nil }
    }

    /// The teams that it speaks of.
    package var teams: [Identifier] { ([provision] + exceptions).compactMap(\.whom.team) }

    /// Whether evaluating the rule needs `AccessQuestion.contexts`.
    package var namesContexts: Bool {
        !contexts.isEmpty || exceptions.contains { !$0.contexts.isEmpty }
    }

    /// Whether it ever hides something from somebody who would see it without the rule.
    @inline(__always) package var mayForbid: Bool {
        kind == .objection || kind == .consent && !exceptions.isEmpty
    }

    /// Whether the rule is in force at `timeMs`.
    @inline(__always) package func isInForce(atMs timeMs: UInt64) -> Bool {
        fromMs <= timeMs && (untilMs == 0 || timeMs < untilMs)
    }

    /// Whether it is in force and speaks of this record and use at all; where not, it neither
    /// permits nor forbids. Inlined, so that no rule is copied to look at it.
    @inline(__always) func isFor(_ question: AccessQuestion) -> Bool {
        isInForce(atMs: question.timeMs)
            && provision.purposes.contains(question.purpose)
            && provision.operations.contains(question.operation)
            && isAbout(question.record, in: question.contexts)
            && !question.sensitivity.isForbidden(by: untouched)
    }

    /// Requires `isFor(question)`.
    func permits(_ question: AccessQuestion) -> Bool {
        kind != .objection && provision.covers(question)
            && !exceptions.contains { $0.isAbout(question) }
    }

    /// Requires `isFor(question)`.
    func forbids(_ question: AccessQuestion) -> Bool {
        if kind == .objection {
            return provision.isAbout(question) && !exceptions.contains { $0.covers(question) }
        }
        return kind == .consent && provision.addresses(question)
            && exceptions.contains { $0.isAbout(question) }
    }

    /// Whether an exception in a consent to read for treatment matches, whatever the purpose or
    /// operation. Otherwise an excluded caller could simply state another purpose.
    func leavesOut(_ question: AccessQuestion) -> Bool {
        guard kind == .consent, !exceptions.isEmpty, provision.purposes.contains(.treat),
            provision.operations.contains(.read)
        else { return false }
        var whole = self
        whole.provision.purposes = .all
        whole.provision.operations = .all
        return whole.isFor(question) && whole.forbids(question)
    }

    @inline(__always)
    func isAbout(_ record: Identifier, in own: [Identifier]) -> Bool {
        AccessRule.isNamed(record, in: own, by: records, contexts)
    }

    /// Whether the record or one of its contexts is listed; empty lists match every record.
    @inline(__always) fileprivate static func isNamed(
        _ record: Identifier, in own: [Identifier], by records: [Identifier],
        _ contexts: [Identifier]
    ) -> Bool {
        records.isEmpty && contexts.isEmpty || records.contains(record)
            || contexts.contains(where: own.contains)
    }
}

extension AccessRule.Provision {
    /// Whether the provision matches the request, ignoring sensitivity.
    func addresses(_ question: AccessQuestion) -> Bool {
        purposes.contains(question.purpose) && operations.contains(question.operation)
            && dataFromMs <= question.dataMs && question.dataMs <= dataUntilMs
            && isAbout(question.record, in: question.contexts) && whom.includes(question.caller)
    }

    func isAbout(_ record: Identifier, in own: [Identifier]) -> Bool {
        AccessRule.isNamed(record, in: own, by: records, contexts)
    }

    func covers(_ question: AccessQuestion) -> Bool {
        question.sensitivity.isPermitted(by: sensitivity) && addresses(question)
    }

    func isAbout(_ question: AccessQuestion) -> Bool {
        (sensitivity.isEmpty || question.sensitivity.isForbidden(by: sensitivity))
            && addresses(question)
    }
}

extension AccessRule.Whom {
    func includes(_ caller: AccessCaller) -> Bool {
        switch self {
        case .anyone: true
        case .staff(let member): caller.member == member && caller.isStaff
        case .people(let people): people.contains(caller.person)
        case .role(let role, let member): caller.member == member && caller.roles.contains(role)
        case .attribute(let attribute, let member):
            caller.member == member && caller.attributes.contains(attribute.text)
        case .team(let team, let member): caller.member == member && caller.teams.contains(team)
        }
    }

    fileprivate var team: Identifier? {
        if case .team(let team, _) = self { team } else { nil }
    }
}
