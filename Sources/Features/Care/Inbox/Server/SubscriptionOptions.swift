import CairnKit
import FoundationEssentials

/// The settings of a subscription beyond those in `WireSubscription`.
struct SubscriptionOptions: Codable, Equatable, Sendable {
    /// The backport's `payload-content`.
    enum Content: String, Codable {
        case empty
        case idOnly = "id-only"
        case fullResource = "full-resource"
    }

    /// `nil` for the built-in topics.
    var search: SubscriptionSearch?
    var content = Content.empty
    /// Whether it gets plain R4 notifications, one for each resource, instead of Bundles.
    var isPlain = false
    /// By name in lower case, without `Authorization`. They are secrets.
    var headers: [String: String] = [:]
    var isPaused = false
    /// The ids of the subscriber's keys when they last wrote it.
    var keys: Set<String> = []
    /// What the receiver has missed. The subscriber acknowledges it with a PUT.
    var omissions: Set<Omission> = []
    /// `ahead` as it is stored: files of 0.5.0 lack it.
    var pending: Set<String>?

    /// The short ids of transactions that were reported from the outbox, ahead of their blocks.
    var ahead: Set<String> {
        get { pending ?? [] }
        set { pending = newValue.isEmpty ? nil : newValue }
    }

    enum Omission: String, Codable {
        case unexportable, oldCopies, patients, chains

        var message: String {
            switch self {
            case .unexportable:
                "matches that you may read but not export were not sent; $events lists them"
            case .oldCopies:
                "other members' records are not reported if they arrive after "
                    + "\(Subscriptions.copiesMax) newer ones"
            case .chains: "a record had too many embedded resources to follow the criteria's chain"
            case .patients: "patients whom this node does not have were removed from the criteria"
            }
        }
    }
}

/// A subscription's file: JSON around the wire message, or that alone if no option is set.
struct StoredSubscription {
    var kept: WireSubscription
    var options = SubscriptionOptions()
    /// The node that wrote it, if replicas get it.
    var node: Identifier?

    private struct Envelope: Codable {
        let wire: Data
        let options: SubscriptionOptions
        var node: Identifier?
    }

    func encoded() throws -> [UInt8] {
        let wire = Wire.encode(kept)
        guard options != SubscriptionOptions() || node != nil else { return wire }
        return Array(
            try JSONEncoder().encode(Envelope(wire: Data(wire), options: options, node: node)))
    }

    static func decode(_ bytes: [UInt8]) throws -> StoredSubscription {
        // The wire message begins with the tag of its id.
        let envelope =
            bytes.first == UInt8(ascii: "{")
            ? try JSONDecoder().decode(Envelope.self, from: Data(bytes))
            : Envelope(wire: Data(bytes), options: SubscriptionOptions())
        let kept = try Wire.decode(
            WireSubscription.self, from: [UInt8](envelope.wire), what: "subscription",
            limitBytes: StoreFolder.valueBytesMax)
        return StoredSubscription(kept: kept, options: envelope.options, node: envelope.node)
    }
}
