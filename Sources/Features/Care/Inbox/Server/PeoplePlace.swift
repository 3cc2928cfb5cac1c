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
    /// Up to release 0.5.0, this file in `DIR/notices` had the numbers in decimal digits.
    static let formerFileName = "people"

    private let store: FeatureStore<Place>
    private let name: Identifier
    private let formerPath: String

    init(_ context: NodeContext) throws {
        store = try FeatureStore(Self.declaration, context)
        name = context.identity.member
        formerPath = "\(context.configuration.directory.notices)/\(Self.formerFileName)"
    }

    /// `nil` if the node has never scanned.
    func read() throws -> Place? {
        if let place = try store.read(name) { return place }
        guard FileSystem.exists(formerPath) else { return nil }
        let text = String(decoding: try FileSystem.read(formerPath, limitBytes: 41), as: UTF8.self)
        let numbers = text.split(separator: " ").map { UInt64($0) }
        guard let height = numbers.first ?? nil, !numbers.contains(nil) else {
            throw NodeError(
                .damaged,
                "the file notices/\(Self.formerFileName) in the data directory is damaged",
                hint: "copy it from a backup; or delete it, which loses the mail that was due")
        }
        return Place(height: height, escalatedMs: (numbers.dropFirst().first ?? nil) ?? 0)
    }

    func write(_ place: Place) throws {
        try store.write(place, as: name)
        if FileSystem.exists(formerPath) { try FileSystem.remove(formerPath) }
    }
}
