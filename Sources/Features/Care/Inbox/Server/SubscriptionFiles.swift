import CairnKit

/// Stores the subscriptions that this node delivers. The primary keeps the member's subscriptions
/// in a store that replicas copy. Each node keeps its own one-off mails, and the subscriptions that
/// releases up to 0.6.0 stored.
struct SubscriptionFiles: Sendable {
    static let own = StoreDeclaration("notices", .perNode)
    static let shared = StoreDeclaration("subscriptions")

    let role: (any NodeRole)?
    private let own, shared: FeatureStore<StoredSubscription>
    private let access: AccessControl

    init(_ context: NodeContext) throws {
        func open(_ declaration: StoreDeclaration) throws -> FeatureStore<StoredSubscription> {
            try FeatureStore(
                declaration, context, encode: { try $0.encoded() },
                decode: { try StoredSubscription.decode($0) })
        }
        own = try open(Self.own)
        shared = try open(Self.shared)
        access = context.access
        role = context.services.all((any NodeRole).self).first
    }

    /// A node restarts before this turns false again.
    var isPrimary: Bool { role?.isPrimary ?? true }

    func names() throws -> Set<Identifier> {
        Set(try own.names() + (isPrimary ? shared.names() : []))
    }

    /// At a replica, those that the primary delivers.
    func elsewhere() throws -> [StoredSubscription] {
        isPrimary ? [] : Array(try shared.all().values)
    }

    /// Reads a subscription, and takes it over from another node or an earlier release.
    func take(_ id: Identifier) throws -> StoredSubscription? {
        guard var stored = try (isPrimary ? shared.read(id) : nil) ?? own.read(id) else {
            return nil
        }
        guard isPrimary, !stored.kept.once else { return stored }
        if let node = stored.node, node != access.identity.node {
            // The other node's last event numbers may not have been replicated, and audit logs are
            // per node.
            stored.kept.beginAgain()
            stored.kept.receipts = try access.newestPlace().receipts
        }
        if stored.node != access.identity.node { try write(stored, as: id) }
        try own.remove(id)
        return stored
    }

    func write(_ subscription: StoredSubscription, as id: Identifier) throws {
        guard try !subscription.kept.once && (isPrimary || own.read(id) == nil) else {
            return try own.write(subscription, as: id)
        }
        var stored = subscription
        stored.node = access.identity.node
        try shared.write(stored, as: id)
    }

    func remove(_ id: Identifier) throws {
        try own.remove(id)
        if isPrimary { try shared.remove(id) }
    }
}
