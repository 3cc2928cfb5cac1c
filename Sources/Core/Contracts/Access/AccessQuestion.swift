package import LedgerCore

/// Who asks, as the ledger has them now.
package struct AccessCaller: Hashable, Sendable {
    package let person: Identifier
    package let member: Identifier
    package let roles: [Role]
    /// `name=value`.
    package let attributes: [String]
    /// Records of the care teams that they are in, as far as a rule speaks of these.
    package var teams: [Identifier] = []

    package init(person: Identifier, member: Identifier, roles: [Role], attributes: [String]) {
        self.person = person
        self.member = member
        self.roles = roles
        self.attributes = attributes
    }

    /// Whether they hold a role that treats people.
    package var isStaff: Bool { roles.contains(where: Role.recordAuthors.contains) }

    /// What their roles are called, also those that the network defines.
    package var roleNames: [String] {
        let own = "role="
        return roles.map(\.rawValue)
            + attributes.filter { $0.hasPrefix(own) }.map { String($0.dropFirst(own.count)) }
    }
}

/// Whether a record is part of the work of the caller's roles, the best case first.
package enum RoleFit: Comparable, Hashable, Sendable {
    case within
    /// Only as an order's attachment.
    case withOrder
    case beyond
}

/// What somebody wants to know or do, about one record.
package struct AccessQuestion: Hashable, Sendable {
    package var caller: AccessCaller
    package var purpose: PurposeOfUse
    package var operation: AccessOperation
    /// Whether the credential reaches that far: SMART scopes, the patient of a launch.
    package var isInScope = true
    /// Whether the caller is the patient, or acts for them.
    package var isOwn = false
    /// Whether the caller treats the patient at their own member, where another one keeps the
    /// record.
    package var isTreating = false
    package var record: Identifier
    /// Visits, care plans and episodes that the record belongs to, and who wrote it, as far as a
    /// rule speaks of these.
    package var contexts: [Identifier] = []
    /// The member that keeps the record.
    package var custodian: Identifier
    package var sensitivity = Choice<Sensitivity>.none
    /// When what it says was so, in ms since 1970.
    package var dataMs: Int64 = 0
    /// Whether it has no such time: who somebody is, and a file.
    package var isTimeless = false
    /// Whether it is about no patient, so that nobody can treat whom it is about.
    package var isAboutNobody = false
    package var roleFit = RoleFit.within
    package var timeMs: UInt64

    package init(
        _ caller: AccessCaller, _ purpose: PurposeOfUse, _ operation: AccessOperation,
        record: Identifier, custodian: Identifier, timeMs: UInt64
    ) {
        self.caller = caller
        self.purpose = purpose
        self.operation = operation
        self.record = record
        self.custodian = custodian
        self.timeMs = timeMs
    }
}

/// What holds at a node for all questions of one moment.
package struct PolicyEnvironment: Hashable, Sendable {
    /// The network's parameter: on what a member may let another read without the patient's word.
    package enum Model: String, Sendable, CaseIterable {
        case optIn = "opt-in"
        case optOut = "opt-out"
        case relationship
    }

    package var member: Identifier
    package var model = Model.relationship
    /// Whether own staff see only whom they treat; else their roles suffice.
    package var needsRelationship = false
    /// Whether own staff read only what their roles need: `AccessQuestion.roleFit` is then set.
    package var limitsRoles = false
    /// Types whose ordinary records that limit leaves out.
    package var unlimitedTypes: Set<String> = []
    /// What own staff see by consent or emergency alone.
    package var restricted = Choice<Sensitivity>.none
    /// Whether the ledger here is recent enough to serve other members' records.
    package var isCurrent = true

    package init(member: Identifier) { self.member = member }
}

/// What was decided, and why.
package struct AccessDecision: Hashable, Sendable {
    /// What a refused caller lacks.
    package enum Missing: String, Sendable, CaseIterable { case relationship, consent, emergency }

    package let isPermitted: Bool
    /// The step that decided; `nil` where no basis was found.
    package let step: AccessStep?
    /// Of the rule that permitted.
    package let source: Digest?
    /// Any of these would do.
    package let missing: [Missing]

    /// Of a copy that is not shared any more.
    package static let shareOver = AccessDecision(
        isPermitted: false, step: .share, source: nil, missing: [.consent])
}
