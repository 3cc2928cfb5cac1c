import CairnKit

/// Stores how far the node has scanned for people to mail. Backups include it; otherwise nobody
/// would be notified of a key that was added between backup and restore.
struct PeoplePlace: Sendable {
    struct Place: Codable, Sendable {
        let height: UInt64
        /// The escalation time of the last break-glass access about which a mail was sent.
        let escalatedMs: UInt64
    }

    static let declaration = StoreDeclaration("notice-progress", .perNode)

    private let store: FeatureStore<Place>
    private let name: Identifier

    init(_ context: NodeContext) throws {
        store = try FeatureStore(Self.declaration, context)
        name = context.identity.member
    }

    /// `nil` if the node has never scanned.
    func read() throws -> Place? { try store.read(name) }

    func write(_ place: Place) throws { try store.write(place, as: name) }
}
