package import LedgerCore

/// The members whose staff may break the glass for other members' records.
///
/// They are the authorities of one attribute, which a majority appoints. An attribute has at most
/// 16, so a larger network goes on with `care-provider-2`.
package enum CareProviders {
    /// The attribute's name.
    package static let attribute = "care-provider"

    /// `nil` if the network has named none, like all that had several members before 0.7.0.
    package static func all(_ state: StateOverlay) throws -> [Identifier]? {
        let lists = try Vouching.authorities(state).names.filter {
            $0.attribute.hasPrefix(attribute)
        }
        return lists.isEmpty ? nil : lists.flatMap(\.members).compactMap { Identifier($0) }
    }

    /// Without a list every member is one, so that an upgrade blocks no emergency.
    package static func include(_ member: Identifier, _ state: StateOverlay) throws -> Bool {
        try all(state)?.contains(member) ?? true
    }
}
