import LedgerCore
import SwiftProtobuf

/// A member's first administrator is its privacy officer until it appoints one, so that somebody
/// gets the officer's notices from the first day. This holds for members that have a kind.
enum FirstOfficer {
    private static let role = Role.privacyOfficer.rawValue

    /// Notes who holds the role for the time being at a new member.
    static func begin(
        at member: Identifier, among people: [WirePersonDescription], _ state: inout StateOverlay
    ) {
        let holders = people.filter { $0.roles.contains(role) }
        guard holders.count == 1, let first = holders.first,
            first.roles.contains(Role.administrator.rawValue)
        else { return }
        state.set(key(member), Google_Protobuf_BytesValue(first.id))
    }

    /// Ends that arrangement if somebody is about to be given the role. An administrator who
    /// appoints themselves thereby keeps it for good.
    static func end(
        ifAppointing roles: [String], at member: Identifier, _ state: inout StateOverlay
    ) throws {
        guard roles.contains(role),
            let first = try state.value(key(member), as: Google_Protobuf_BytesValue.self),
            let id = Identifier(first.value),
            var person = try state.value(.person(id), as: WirePersonState.self)
        else { return }
        person.roles.removeAll { $0 == role }
        state.set(.person(id), person)
        state.remove(key(member))
    }

    private static func key(_ member: Identifier) -> StateKey {
        StateKey(contract: .people, [UInt8(ascii: "o")] + member.bytes)
    }
}
