package import LedgerCore

/// The members whose staff may break the glass for other members' records.
///
/// Hospitals and practices are care providers by their kind. A majority can name others that have
/// patients, as the authorities of one attribute. An attribute has at most 16, so a larger network
/// goes on with `care-provider-2`.
package enum CareProviders {
    /// The attribute's name.
    package static let attribute = "care-provider"

    /// `nil` if the network has neither named any nor uses kinds, so that every member is one.
    package static func all(_ state: StateOverlay) throws -> [Identifier]? {
        guard try MemberKind.areInUse(state) else { return try named(state) }
        return try state.voters().filter { try include($0, state) }
    }

    /// Without a list, a member from before kinds is one, so that an upgrade blocks no emergency.
    package static func include(_ member: Identifier, _ state: StateOverlay) throws -> Bool {
        let isNamed = try named(state)?.contains(member)
        guard let kind = try state.kind(of: member) else { return isNamed ?? true }
        return kind.treatsPatients || kind.hasPatients && isNamed == true
    }

    /// The members that a vote has named; `nil` if there is no such list.
    package static func named(_ state: StateOverlay) throws -> [Identifier]? {
        let lists = try Vouching.authorities(state).names.filter {
            $0.attribute.hasPrefix(attribute)
        }
        return lists.isEmpty ? nil : lists.flatMap(\.members).compactMap { Identifier($0) }
    }
}
