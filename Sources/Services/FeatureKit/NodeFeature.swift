package import AccessPolicy
package import LedgerCore
package import LedgerRuntime
package import NodeSupport
package import RecordStore
package import Replication

/// A feature that runs services in a node.
package protocol NodeFeature: Feature {
    /// Opens its services and adds them to `context.services`.
    ///
    /// Features open in the order of their registration, after recovery and before any request.
    static func open(_ context: NodeContext) async throws
}

/// The parts of a node from which a feature builds its services in ``NodeFeature/open(_:)``.
///
/// Add each service to ``services`` with the extension points that it conforms to:
///
/// ```swift
/// package static func open(_ context: NodeContext) {
///     let service = WardService(access: context.access, clock: context.clock)
///     context.services.add(service, as: (any BackgroundWorker).self)
/// }
/// ```
///
/// The node has recovered but is not running yet, so leave ledger writes to requests or a
/// ``BackgroundWorker``. Only the services of earlier features exist, and looking up a missing one
/// traps. Read the time from ``clock``, which tests control.
package struct NodeContext: Sendable {
    package let configuration: NodeConfiguration
    package let identity: NodeIdentity
    /// Creates the `RecordReader`s that reads on a caller's behalf must use.
    package let access: AccessControl
    /// Records without an access decision, for the node's own work.
    package let records: Records
    package let finality: Finality
    /// Milliseconds since 1970.
    package let clock: @Sendable () -> UInt64
    package let services: FeatureServices
}

/// A service with work of its own in the background.
package protocol BackgroundWorker: Sendable {
    /// Called for every worker before the first one runs.
    func prepare(_ environment: WorkerEnvironment)
    /// Works until it is cancelled.
    func run(_ environment: WorkerEnvironment) async
}

extension BackgroundWorker {
    package func prepare(_ environment: WorkerEnvironment) {}
}

/// The connections that a background worker can use.
package struct WorkerEnvironment: Sendable {
    /// Witnesses, mail servers and receivers of notifications; `nil` if nothing goes out.
    package let outside: OutsideTransport?
    /// Ordering through etcd, if the ledger enables it.
    package let consortium: Consortium
    /// Whether records may be served: a restored node has to catch up first.
    package let servesRecords: @Sendable () -> Bool

    /// The other nodes.
    package var peers: PeerNetwork { consortium.peers }
}

/// A service that has something to release when its node closes.
package protocol ClosableService: Sendable {
    /// Called after all workers have ended.
    func close()
}

/// A service that refuses transactions for reasons that the ledger cannot know.
package protocol IntentValidator: Sendable {
    /// Checks an intent of any contract but `records` before it is ordered.
    ///
    /// - Parameter reader: the caller's view of the records; `nil` hides nothing.
    func validate(_ intent: Intent, _ stamps: [EStamp], _ reader: RecordReader?) async throws
}

/// A service that reports faults at `/readyz`.
package protocol HealthSource: Sendable {
    /// One line for each fault. Anybody can read them, so they name no person and no path.
    var healthWarnings: [String] { get }
}

/// A service that gives other members copies of this member's records, or data from them.
package protocol RecordHolderSource: Sendable {
    /// Those members, each with a word for what it holds, such as "copies".
    func holders(of rows: [VersionRow]) throws -> [(has: String, member: Identifier)]
}

/// A feature that keeps data encrypted to the node's sealing key.
package protocol SealingKeyUser: Feature {
    /// Encrypts it to the new key, before the old one is destroyed.
    static func reencrypt(in directory: DataDirectory, _ identity: NodeIdentity) throws
}
