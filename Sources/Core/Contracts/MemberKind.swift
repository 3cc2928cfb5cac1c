package import LedgerCore

/// What kind of organisation a member is, from `members` 7 (docs/design/ledger.md).
///
/// The vote that admits a member settles its kind, and only another vote changes it. A member from
/// before version 7 has none, and keeps its rights.
package enum MemberKind: String, CaseIterable, Codable, Sendable {
    case hospital, practice, pharmacy, laboratory, insurer, manufacturer, research
    /// Founded or invited without a kind. That alone gives it no rights.
    case unspecified

    /// The version of the members contract that has kinds.
    package static let membersVersion: UInt32 = 7

    /// The kinds that people choose from.
    package static let choices = allCases.filter { $0 != .unspecified }

    /// The role that the first administrator holds too, so that one person can start the work.
    package var staffRole: Role {
        switch self {
        case .hospital, .practice, .unspecified: .practitioner
        case .pharmacy: .pharmacist
        case .laboratory: .laboratoryTechnician
        case .insurer: .insurerOfficer
        case .manufacturer: .supplyChainOfficer
        case .research: .researcher
        }
    }

    /// Whether the kind alone makes a member a care provider.
    package var treatsPatients: Bool { self == .hospital || self == .practice }

    /// Whether a member of this kind has patients, and so can be named a care provider.
    package var hasPatients: Bool { ![.insurer, .manufacturer, .research].contains(self) }

    /// The kind in a sentence, for example "an insurer".
    package var phrase: String {
        switch self {
        case .hospital, .practice, .pharmacy, .laboratory, .manufacturer: "a \(rawValue)"
        case .insurer: "an insurer"
        case .research: "a research institute"
        case .unspecified: "a member of no stated kind"
        }
    }

    /// Carries out the command that gives a member another kind. Its people keep their roles.
    static func set(_ command: WireSetKind, _ state: inout StateOverlay) throws {
        guard let id = Identifier(command.member), let kind = MemberKind(rawValue: command.kind),
            kind != .unspecified
        else { throw Refusal(.malformed) }
        guard var member = try state.value(.member(id), as: WireMemberState.self), !member.isStruck
        else { throw Refusal(.unknownSubject) }
        guard member.description_p.kind != command.kind else { throw Refusal(.alreadyExists) }
        member.description_p.kind = command.kind
        state.set(.member(id), member)
    }

    /// Whether any voting member has a kind.
    static func areInUse(_ state: StateOverlay) throws -> Bool {
        try state.voters().contains { try state.kind(of: $0) != nil }
    }
}

extension StateOverlay {
    /// A member's kind; `nil` for a member from before kinds, or an unknown one.
    package func kind(of member: Identifier) throws -> MemberKind? {
        try value(.member(member), as: WireMemberState.self)
            .flatMap { MemberKind(rawValue: $0.description_p.kind) }
    }

    /// The members that have a vote, sorted; none before `members` 2.
    func voters() throws -> [Identifier] {
        try value(.roll, as: WireMembersRoll.self)?.members.compactMap { Identifier($0) } ?? []
    }
}

extension WireAdmitMember {
    /// This admission for a member of that kind, with the roles of its first administrator.
    package func with(_ kind: MemberKind) -> WireAdmitMember {
        var admit = self
        admit.member.kind = kind.rawValue
        for index in admit.people.indices {
            admit.people[index].roles = [Role.administrator, .privacyOfficer, kind.staffRole]
                .sorted().map(\.rawValue)
        }
        return admit
    }
}
