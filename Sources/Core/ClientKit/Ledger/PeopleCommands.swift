package import LedgerCore

/// A command of the people contract.
package enum PeopleCommand: Sendable {
    case enrol(person: Identifier, member: Identifier, keys: [PublicKey], roles: [String])
    case addKey(person: Identifier, key: PublicKey)
    case revokeKey(person: Identifier, key: Digest)
    case grantRole(person: Identifier, role: String)
    case revokeRole(person: Identifier, role: String)
    case grantAttribute(person: Identifier, name: String, value: String)
    case revokeAttribute(person: Identifier, name: String, value: String)
    /// Revokes all of a person's keys, roles and attributes; the reason is a code.
    case leave(person: Identifier, reason: String)
    /// Names the trustees who may give a person a new key: people, or members acting through any
    /// administrator. Empty lists disable recovery.
    case planRecovery(
        person: Identifier, trustees: [Identifier], members: [Identifier], needed: UInt32,
        delayMs: UInt64)
    /// Sets the members that vouch for an attribute; if empty, each person's own member.
    case nameAuthorities(attribute: String, members: [Identifier])
    /// A new key for somebody who has lost theirs.
    case recover(person: Identifier, key: PublicKey)

    /// The first contract version that supports this command.
    package var version: UInt32 {
        switch self {
        case .enrol(_, _, let keys, _): keys.contains { $0.relyingParty != nil } ? 2 : 1
        case .addKey(_, let key): key.relyingParty == nil ? 1 : 2
        case .revokeKey, .grantRole, .revokeRole: 1
        case .grantAttribute, .revokeAttribute: 2
        case .leave, .planRecovery, .recover: 3
        case .nameAuthorities: 4
        }
    }

    /// The encoded command.
    package var bytes: [UInt8] {
        var command = WirePeopleCommand()
        switch self {
        case .enrol(let person, let member, let keys, let roles):
            command.enrol.person.id = person.bytes.field
            command.enrol.person.member = member.bytes.field
            command.enrol.person.keys = keys.map(\.wire)
            command.enrol.person.roles = roles.sorted()
        case .addKey(let person, let key):
            command.addKey.person = person.bytes.field
            command.addKey.key = key.wire
        case .revokeKey(let person, let key):
            command.revokeKey.person = person.bytes.field
            command.revokeKey.key = key.bytes.field
        case .grantRole(let person, let role):
            command.grantRole.person = person.bytes.field
            command.grantRole.role = role
        case .revokeRole(let person, let role):
            command.revokeRole.person = person.bytes.field
            command.revokeRole.role = role
        case .grantAttribute(let person, let name, let value):
            command.grantAttribute.person = person.bytes.field
            command.grantAttribute.name = name
            command.grantAttribute.value = value
        case .revokeAttribute(let person, let name, let value):
            command.revokeAttribute.person = person.bytes.field
            command.revokeAttribute.name = name
            command.revokeAttribute.value = value
        case .leave(let person, let reason):
            command.leave.person = person.bytes.field
            command.leave.reason = reason
        case .planRecovery(let person, let trustees, let members, let needed, let delayMs):
            command.plan.person = person.bytes.field
            command.plan.trustees = trustees.sorted().map(\.bytes.field)
            command.plan.members = members.sorted().map(\.bytes.field)
            command.plan.threshold = needed
            command.plan.delayMs = delayMs
        case .nameAuthorities(let attribute, let members):
            command.authorities.attribute = attribute
            command.authorities.members = members.sorted().map(\.bytes.field)
        case .recover(let person, let key):
            command.recover.person = person.bytes.field
            command.recover.key = key.wire
        }
        return Wire.encode(command)
    }
}
