package import LedgerCore

/// The caller, as currently recorded on the ledger.
package struct AccessCaller: Hashable, Sendable {
    package let person: Identifier
    package let member: Identifier
    package let roles: [Role]
    /// `name=value`.
    package let attributes: [String]
    /// Record ids of the caller's care teams, loaded only if a rule names teams.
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

/// A request for access to one record.
package struct AccessQuestion: Hashable, Sendable {
    package var caller: AccessCaller
    package var purpose: PurposeOfUse
    package var operation: AccessOperation
    /// Whether the credential covers the request: SMART scopes and the launch patient.
    package var isInScope = true
    /// Whether the caller is the patient, or acts for them.
    package var isOwn = false
    /// Whether the caller treats the patient at their own member, where another one keeps the
    /// record.
    package var isTreating = false
    package var record: Identifier
    /// The record's visits, care plans, episodes and author, loaded only if a rule needs them.
    package var contexts: [Identifier] = []
    /// The member that keeps the record.
    package var custodian: Identifier
    package var sensitivity = Choice<Sensitivity>.none
    /// The record's clinical date, in ms since 1970.
    package var dataMs: Int64 = 0
    /// Whether the record has no clinical date, as with demographics and files.
    package var isTimeless = false
    /// Whether the record has no patient, so that no treatment relationship can apply.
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

/// The node's settings and status that apply to every access decision.
package struct PolicyEnvironment: Hashable, Sendable {
    /// The network's rule for when a member may share records without explicit consent.
    package enum Model: String, Sendable, CaseIterable {
        case optIn = "opt-in"
        case optOut = "opt-out"
        case relationship
    }

    package var member: Identifier
    package var model = Model.relationship
    /// Whether local staff need a treatment relationship in addition to their role.
    package var needsRelationship = false
    /// Whether a relationship covers sensitive records only if it names the person.
    package var needsNaming = false
    /// Whether own staff read only what their roles need: `AccessQuestion.roleFit` is then set.
    package var limitsRoles = false
    /// Resource types whose non-sensitive records are exempt from `limitsRoles`.
    package var unlimitedTypes: Set<String> = []
    /// Sensitivity classes that local staff see only with consent or in an emergency.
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
    /// The source of the rule that permitted access.
    package let source: Digest?
    /// Any of these would do.
    package let missing: [Missing]

    /// The refusal for a copy whose share has ended.
    package static let shareOver = AccessDecision(
        isPermitted: false, step: .share, source: nil, missing: [.consent])
}
