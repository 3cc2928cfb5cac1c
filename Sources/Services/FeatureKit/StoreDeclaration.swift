package import NodeSupport

/// A feature that keeps state in a ``FeatureStore``.
///
/// It is static because `cairn verify`, backup and restore run without a node.
package protocol StoreOwner: Feature {
    /// Every store that the feature opens.
    static var stores: [StoreDeclaration] { get }
}

/// Where a ``FeatureStore`` lies, and which copies of it are made.
package struct StoreDeclaration: Sendable, Equatable {
    /// Every kind is encrypted, and checked by `cairn verify`.
    package enum Kind: Sendable {
        /// Backed up, and copied to replicas. A write at a replica throws.
        case shared
        /// Like `shared`, for values that can be fetched again. A replica may add some for its own
        /// use, which last until it restarts.
        case fetched
        /// Backed up, and not copied to replicas: each node writes its own.
        case perNode
        /// Neither backed up nor copied to replicas: for state that must not come back once it
        /// was removed, and whose loss is safe.
        case local
        /// Written by an earlier release, and only read and removed, by a migration. It is backed
        /// up and restored as long as it exists, so that an old backup is migrated too: it may
        /// then hold what was erased since. Each node has its own.
        case legacy
    }

    /// Relative to the data directory.
    package let path: String
    /// Which copies are made.
    package let kind: Kind

    /// Declares one.
    package init(_ path: String, _ kind: Kind = .shared) {
        self.path = path
        self.kind = kind
    }

    /// Whether a backup has it.
    package var isBackedUp: Bool { kind != .local }
    /// Whether replicas get it from the primary.
    package var isReplicated: Bool { kind == .shared || kind == .fetched }
}

extension [any Feature.Type] {
    /// The stores that these features declare.
    package var stores: [StoreDeclaration] {
        all((any StoreOwner.Type).self).flatMap { $0.stores }
    }
}
