package import LedgerCore
import SwiftProtobuf

/// Since when people are on the ledger and on the staff, recorded from `people` 5. Without it, an
/// administrator could enrol the second signer of a restoration and skip the recovery delay.
package enum Seniority {
    /// From when somebody's signature counts for a person's restoration, in ms since 1970.
    ///
    /// Staff who were there before that person need not wait, so a new clinic can restore access.
    package static func countsFromMs(
        _ signer: Identifier, for person: Identifier, _ state: StateOverlay
    ) throws -> UInt64 {
        let sinceMs = try time(staffKey(signer), state)
        guard try sinceMs > time(enrolledKey(person), state) else { return 0 }
        return min(sinceMs, .max - Recovery.delayMs) + Recovery.delayMs
    }

    /// When somebody was enrolled, in ms since 1970; 0 if that was before it was recorded.
    package static func enrolledMs(_ person: Identifier, _ state: StateOverlay) throws -> UInt64 {
        try time(enrolledKey(person), state)
    }

    /// Runs a command of any version, and records if it enrols somebody or makes them staff.
    static func recording(
        _ command: WirePeopleCommand, atMs: UInt64, _ state: inout StateOverlay,
        run: (inout StateOverlay) throws -> Void
    ) throws {
        let isActive = try ContractVersions.table(state).contracts.contains {
            $0.name == Contracts.Name.people.rawValue && $0.newest >= StaffSignatures.version
        }
        guard isActive, let id = command.person ?? Identifier(command.enrol.person.id) else {
            return try run(&state)
        }
        let before = try state.value(.person(id), as: WirePersonState.self)
        try run(&state)
        guard let after = try state.value(.person(id), as: WirePersonState.self) else { return }
        let time = Google_Protobuf_UInt64Value(atMs)
        if before == nil { state.set(enrolledKey(id), time) }
        if isStaff(after), before.map(isStaff) != true { state.set(staffKey(id), time) }
    }

    private static func isStaff(_ person: WirePersonState) -> Bool {
        !person.keys.isEmpty && !person.roles.isEmpty
            && !StaffSignatures.arePatientRoles(person.roles)
    }

    private static func time(_ key: StateKey, _ state: StateOverlay) throws -> UInt64 {
        try state.value(key, as: Google_Protobuf_UInt64Value.self)?.value ?? 0
    }

    private static func enrolledKey(_ id: Identifier) -> StateKey {
        StateKey(contract: .people, [UInt8(ascii: "e")] + id.bytes)
    }

    private static func staffKey(_ id: Identifier) -> StateKey {
        StateKey(contract: .people, [UInt8(ascii: "s")] + id.bytes)
    }
}
