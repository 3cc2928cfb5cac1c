import LedgerCore

/// A member's people: their keys, roles and attributes.
///
/// Version 2 adds node keys that sign on people's behalf. Version 3 adds leaving, revoking one's
/// own keys, and `Recovery`. Version 4 adds attribute authorities (`Vouching`). Version 5 adds
/// `StaffSignatures`.
enum People {
    /// A member's administrator decides about its people.
    static let policy = SignaturePolicy.role(.administrator)

    /// The signatures that a change to a person requires.
    private static func policy(
        of command: WirePeopleCommand, about id: Identifier, _ person: WirePersonState,
        at member: Identifier, version: UInt32, atMs: UInt64, _ state: StateOverlay
    ) throws -> SignaturePolicy {
        switch command.command {
        case .grantAttribute(let grant) where version > 3:
            try Vouching.policy(for: grant.name, of: member, state)
        case .revokeAttribute(let revoke) where version > 3:
            try Vouching.policy(for: revoke.name, of: member, state)
        case .plan: .person(id)
        case .recover where StaffSignatures.restores(person, version: version, atMs: atMs):
            StaffSignatures.restoration(of: person)
        case .recover: try Recovery.policy(of: person, atMs: atMs)
        // People can revoke their own keys, because a lost device cannot wait.
        case .revokeKey where version > 2: .or([policy, .person(id)])
        default: policy
        }
    }

    /// A command's policy, at the member whose people it concerns.
    ///
    /// - Parameters:
    ///   - atMs: the beginning of its window.
    ///   - author: the member of its author.
    static func declared(
        by command: WirePeopleCommand, version: UInt32, atMs: UInt64, author: Identifier,
        _ state: StateOverlay
    ) throws -> DeclaredPolicy {
        // Older programs cannot decode these commands, even in a proposal.
        let first = firstVersion(of: command)
        guard first < 3 || version >= first else { throw Refusal(.malformed) }
        if let node = try node(of: command, version: version, state),
            let member = Identifier(node.description_p.member)
        {
            return DeclaredPolicy(policy: policy, member: member)
        }
        let subject: [UInt8]
        switch command.command {
        case .enrol(let enrol):
            guard let member = Identifier(enrol.person.member) else { throw Refusal(.malformed) }
            let roles = version < StaffSignatures.version ? [] : enrol.person.roles
            return DeclaredPolicy(policy: StaffSignatures.enrolment(as: roles), member: member)
        case .addKey(let add): subject = [UInt8](add.person)
        case .revokeKey(let revoke): subject = [UInt8](revoke.person)
        case .grantRole(let grant): subject = [UInt8](grant.person)
        case .revokeRole(let revoke): subject = [UInt8](revoke.person)
        case .grantAttribute(let grant): subject = [UInt8](grant.person)
        case .revokeAttribute(let revoke): subject = [UInt8](revoke.person)
        case .leave(let leave): subject = [UInt8](leave.person)
        case .plan(let plan): subject = [UInt8](plan.person)
        case .recover(let recover): subject = [UInt8](recover.person)
        case .authorities:
            return DeclaredPolicy(policy: try VoterSet.majority(state), member: author)
        case nil: throw Refusal(.malformed)
        }
        guard let id = Identifier(subject) else { throw Refusal(.malformed) }
        guard let person = try state.value(.person(id), as: WirePersonState.self),
            let member = Identifier(person.member)
        else { throw Refusal(.unknownSubject) }
        return DeclaredPolicy(
            policy: try policy(
                of: command, about: id, person, at: member, version: version, atMs: atMs, state),
            member: member)
    }

    static func apply(
        _ intent: Intent, _ authority: Authority, state: inout StateOverlay
    ) throws {
        let command: WirePeopleCommand = try Contracts.command(intent.command)
        let atMs = Recovery.lastMs(of: intent, by: authority)
        try Seniority.recording(command, atMs: atMs, &state) {
            try apply(command, intent, authority, state: &$0)
        }
    }

    private static func apply(
        _ command: WirePeopleCommand, _ intent: Intent, _ authority: Authority,
        state: inout StateOverlay
    ) throws {
        let version = intent.contractVersion
        guard version >= firstVersion(of: command) else { throw Refusal(.malformed) }
        let needed = try declared(
            by: command, version: version, atMs: intent.notBeforeMs, author: authority.member, state
        )
        try authority.require(needed)
        if try node(of: command, version: version, state) != nil {
            return try changeNode(command, &state)
        }
        switch command.command {
        case .enrol(let enrol): try Directory.enrol(enrol.person, state: &state)
        case .addKey(let add):
            try change(add.person, &state) { person, state in
                guard let id = Identifier(add.person) else { throw Refusal(.malformed) }
                let fromMs = try Recovery.goodFromMs(
                    ofAdded: intent, by: authority, to: id, person, state)
                try addKey(add.key, of: id.bytes, fromMs: fromMs, &person, &state)
            }
        case .revokeKey(let revoke):
            try change(revoke.person, &state) { person, state in
                try revokeKey([UInt8](revoke.key), &person, &state)
                Recovery.endPlan(by: [UInt8](revoke.key), intent, authority, &person)
            }
        case .grantRole(let grant):
            try FirstOfficer.end(ifAppointing: [grant.role], at: needed.member, &state)
            try change(grant.person, &state) { person, state in
                try Directory.checkRoles([grant.role], state)
                guard !person.roles.contains(grant.role) else { throw Refusal(.alreadyExists) }
                person.roles = (person.roles + [grant.role]).sorted()
            }
        case .revokeRole(let revoke):
            try change(revoke.person, &state) { person, _ in
                guard person.roles.contains(revoke.role) else { throw Refusal(.unknownSubject) }
                person.roles.removeAll { $0 == revoke.role }
            }
        case .grantAttribute(let grant):
            let attribute = try attribute(grant.name, grant.value)
            try change(grant.person, &state) { person, state in
                guard version > 3 else { return try Vouching.grantOwn(attribute, &person) }
                try Vouching.grant(attribute, by: authority.signers, &person, state)
            }
        case .revokeAttribute(let revoke):
            let attribute = try attribute(revoke.name, revoke.value)
            try change(revoke.person, &state) { person, _ in
                guard version > 3 else { return try Vouching.revokeOwn(attribute, &person) }
                try Vouching.revoke(attribute, &person)
            }
        case .leave(let leave):
            guard Name.isValid(leave.reason) else { throw Refusal(.malformed) }
            try change(leave.person, &state, People.leave)
        case .plan(let plan):
            try change(plan.person, &state) {
                try Recovery.plan(plan, of: intent, by: authority, &$0, $1)
            }
        case .recover(let recover):
            try change(recover.person, &state) { person, state in
                guard let id = Identifier(recover.person) else { throw Refusal(.malformed) }
                let fromMs = try Recovery.recover(id, &person, by: intent, authority, &state)
                try addKey(
                    recover.key, of: [UInt8](recover.person), fromMs: fromMs, &person, &state)
            }
        case .authorities(let authorities): try Vouching.appoint(authorities, &state)
        case nil: throw Refusal(.malformed)
        }
        try Recovery.noteChange(command, of: intent, by: authority, &state)
    }

    /// The active node whose keys the command changes, if any.
    private static func node(
        of command: WirePeopleCommand, version: UInt32, _ state: StateOverlay
    ) throws -> WireNodeState? {
        let id: Identifier?
        switch command.command {
        case .addKey(let add): id = Identifier(add.person)
        case .revokeKey(let revoke): id = Identifier(revoke.person)
        default: id = nil
        }
        guard version > 1, let id, let node = try state.value(.node(id), as: WireNodeState.self),
            !node.retired
        else { return nil }
        return node
    }

    /// Adds or revokes a node's key. Once revoked, the key in the node's description still signs
    /// submissions, but no longer signs on anyone's behalf.
    private static func changeNode(
        _ command: WirePeopleCommand, _ state: inout StateOverlay
    ) throws {
        switch command.command {
        case .addKey(let add):
            try Directory.addKey(add.key, node: [UInt8](add.person), state: &state)
        case .revokeKey(let revoke):
            guard let id = Digest(revoke.key),
                var key = try state.value(.key(id), as: WireKeyState.self),
                key.node == revoke.person, !key.revoked
            else { throw Refusal(.unknownSubject) }
            key.revoked = true
            state.set(.key(id), key)
        default: throw Refusal(.malformed)
        }
    }

    private static func addKey(
        _ key: WirePublicKey, of id: [UInt8], fromMs: UInt64, _ person: inout WirePersonState,
        _ state: inout StateOverlay
    ) throws {
        guard person.keys.count < Directory.keysPerPersonMax else { throw Refusal(.malformed) }
        let key = try Directory.addKey(key, person: id, fromMs: fromMs, state: &state).field
        person.keys = (person.keys + [key]).sorted { $0.lexicographicallyPrecedes($1) }
    }

    static func revokeKey(
        _ field: [UInt8], _ person: inout WirePersonState, _ state: inout StateOverlay
    ) throws {
        guard person.keys.contains(field.field), let id = Digest(field),
            var key = try state.value(.key(id), as: WireKeyState.self)
        else { throw Refusal(.unknownSubject) }
        key.revoked = true
        state.set(.key(id), key)
        person.keys.removeAll { $0 == field.field }
        if person.keys.isEmpty, try Recovery.isThere(state) { person.hadKeys = true }
    }

    /// Removes all of a person's keys, roles, attributes and recovery plans.
    private static func leave(
        _ person: inout WirePersonState, _ state: inout StateOverlay
    ) throws {
        let before = person
        for key in person.keys { try revokeKey([UInt8](key), &person, &state) }
        person.roles = []
        person.attributes = []
        person.vouched = []
        person.clearRecovery()
        person.clearPlanAhead()
        guard person != before else { throw Refusal(.alreadyExists) }
    }

    /// The first version with this command; earlier ones refuse it as malformed.
    private static func firstVersion(of command: WirePeopleCommand) -> UInt32 {
        switch command.command {
        case .authorities: 4
        case .leave, .plan, .recover: 3
        case .grantAttribute, .revokeAttribute: 2
        case .enrol(let enrol): enrol.person.keys.contains(where: \.hasRelyingParty) ? 2 : 1
        case .addKey(let add): add.key.hasRelyingParty ? 2 : 1
        case .revokeKey, .grantRole, .revokeRole, nil: 1
        }
    }

    private static func attribute(_ name: String, _ value: String) throws -> Attribute {
        guard let attribute = Attribute(name: name, value: value) else { throw Refusal(.malformed) }
        return attribute
    }

    private static func change(
        _ id: some Sequence<UInt8>, _ state: inout StateOverlay,
        _ body: (inout WirePersonState, inout StateOverlay) throws -> Void
    ) throws {
        guard let id = Identifier(id) else { throw Refusal(.malformed) }
        guard var person = try state.value(.person(id), as: WirePersonState.self) else {
            throw Refusal(.unknownSubject)
        }
        let before = Directory.canAdminister(person)
        try body(&person, &state)
        state.set(.person(id), person)
        let after = Directory.canAdminister(person)
        if before != after {
            try Directory.countAdministrators(person.member, by: after ? 1 : -1, state: &state)
        }
    }
}
