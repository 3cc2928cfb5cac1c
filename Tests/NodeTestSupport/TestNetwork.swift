import EtcdOrdering
import Contracts
import FeatureKit
import Foundation
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
import Ordering
import RecordStore
@testable import Replication
import Synchronization

/// A network of real nodes in the test's process, one for each member.
///
/// The nodes are wired as in `cairn serve`: each has an HTTP server, and listens for the others
/// over mutual TLS. The first member founds the network and orders its transactions. `with` stops
/// all nodes afterwards, even if the body throws.
///
/// ```swift
/// try await TestNetwork.with(["Hospital", "Clinic"]) { network in
///     let doctor = try await network[0].enrol(.practitioner)
///     try await network[0].put("Patient", "ada")
///     #expect(try await doctor.get("/fhir/Patient/ada").status == 200)
/// }
/// ```
///
/// The suite's `.features` trait chooses the features that the nodes run. Do not sleep in a test:
/// wait with `agree` for replication and with `eventually` for background work, and advance the
/// nodes' shared clock with `pass`.
struct TestNetwork: Sendable {
    private(set) var members: [TestMember] = []
    private let folder: TestFolder
    private let clock = HandClock()

    /// The timeout for waits, long enough for a machine that is running all other tests too.
    static let patience = Duration.seconds(60)

    /// The members whose nodes run without `--peer-listen`, by name.
    @TaskLocal static var behindRouters = Set<String>()

    /// Whether the members go without the rule of `DataDirectory.declareTermsOrdinary`.
    @TaskLocal static var hasDefaultRules = false

    /// Whether staff see only the patients whom they treat. Most tests are about something else, so
    /// their members open all charts to their clinicians.
    @TaskLocal static var hasDefaultPolicy = false

    /// Runs `body` against a network of members with these names.
    ///
    /// - Parameter configure: changes each node's configuration before it starts.
    static func with(
        _ names: [String], configure: (inout NodeConfiguration) throws -> Void = { _ in },
        _ body: (TestNetwork) async throws -> Void
    ) async throws {
        var network = TestNetwork(folder: try TestFolder())
        defer { withExtendedLifetime(network.folder) {} }
        do {
            for name in names { try await network.add(name, configure) }
            try await network.connect()
            if !hasDefaultPolicy {
                for member in network.members {
                    // On etcd, even a lone node is offline until its watch has begun.
                    try await network.eventually("the node can write") {
                        member.node.engine.ordering.isConnected
                    }
                    try await member.party.openAllCharts(nowMs: network.nowMs)
                }
                try await network.agree()
            }
            try await body(network)
        } catch {
            try? await network.stopAll()
            throw error
        }
        try await network.stopAll()
    }

    private init(folder: TestFolder) { self.folder = folder }

    subscript(position: Int) -> TestMember { members[position] }

    private var running: [TestMember] { members.filter(\.isRunning) }

    private mutating func add(_ name: String, _ configure: (inout NodeConfiguration) throws -> Void)
        async throws
    {
        let directory = DataDirectory(folder.path + "/\(members.count)")
        var configuration = NodeConfiguration(directory: directory)
        configuration.founding.member = name
        // Most tests erase only to see what follows. SecondSignerTests has the default.
        configuration.erasureDelayDays = 0
        try configure(&configuration)
        if let first = members.first {
            try await eventually("the founder can order") {
                first.node.consortium.status?.isConnected != false
            }
            let joining = try Joining.begin(
                directory, url: first.peerURL, invitation: try first.node.invitations.make(),
                member: name, passphrase: nil, nowMs: nowMs)
            _ = try TwoNodes.knock(first.node, try joining.knock(), joining.keys)
            var command = WireMembersCommand()
            command.admit = joining.membership.admit
            try await first.administrator.stamp(
                "members", Wire.encode(command),
                approvedBy: members.dropFirst().map(\.administrator))
            try joining.finish(genesis: first.node.identity.genesis.bytes)
        }
        if !Self.hasDefaultRules { try directory.declareTermsOrdinary() }
        members.append(try await TestMember(name, configuration, clock))
    }

    /// Waits until the nodes have found each other, and all can write and read copies.
    private func connect() async throws {
        if self[0].isRunning {
            try await agree()
            try await eventually("the nodes have found each other") {
                running.allSatisfy { member in running.allSatisfy(member.hasFound) }
            }
            // A follower that has just started counts as offline until the orderer answers it.
            try await eventually("the followers reach the orderer") {
                running.dropFirst().map(\.node.engine).allSatisfy {
                    $0.ordering.isConnected || $0.departure != nil
                }
            }
        }
        try await settle(heardSinceMs: 0)
    }

    private func settle(heardSinceMs: UInt64) async throws {
        guard members.count > 1, running.count == members.count else { return }
        try await eventually("all nodes hear each other") {
            running.allSatisfy { member in
                let status = member.node.follower?.status
                return member.node.records.hearing.silence == nil
                    && member.node.consortium.status?.isConnected != false
                    && status.map { $0.isConnected && $0.heardMs >= heardSinceMs } != false
            }
        }
    }

    // MARK: Time

    /// The time of all nodes, in milliseconds since 1970.
    var nowMs: UInt64 { clock.now() }

    /// Advances the clock, and waits until the nodes have been in contact at the new time.
    func pass(days: Int64 = 0, ms: Int64 = 0) async throws {
        clock.pass(days * 86_400_000 + ms)
        try await settle(heardSinceMs: nowMs)
    }

    // MARK: Stopping and starting

    /// Shuts down a member's node gracefully.
    func stop(_ member: TestMember) async throws { try await member.stop() }

    /// Starts it again on its data, at new ports. The first member's followers restart with it,
    /// since that is how they learn its address.
    func start(_ member: TestMember) async throws {
        let followers = member === self[0] ? running : []
        for follower in followers { try await follower.stop() }
        for one in [member] + followers {
            if one !== self[0] {
                var membership = try Membership.read(one.directory)
                membership.url = self[0].peerURL
                try membership.write(one.directory)
            }
            try await one.start()
        }
        try await connect()
    }

    func restart(_ member: TestMember) async throws {
        try await stop(member)
        try await start(member)
    }

    /// Stops the node that orders, and waits until a member has noticed.
    func takeOffline(_ member: TestMember) async throws {
        try await stop(self[0])
        try await member.administrator.wait("/readyz", for: "offline since")
    }

    /// Ends that outage, and waits until the member's outbox is sent.
    func bringOnline(_ member: TestMember) async throws {
        try await start(self[0])
        try await member.administrator.wait("/readyz", for: "outbox: 0 waiting")
    }

    private func stopAll() async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            for member in running { group.addTask { try await member.stop() } }
            try await group.waitForAll()
        }
    }

    // MARK: Waiting

    /// Waits until every running node has the newest block that any has now. A removed member gets
    /// no block after its removal.
    func agree() async throws {
        let height = running.map(\.node.engine.head.tip.height).max() ?? 0
        try await eventually("the nodes agree") {
            running.map(\.node.engine).allSatisfy {
                $0.head.tip.height >= height || $0.departure != nil
            }
        }
    }

    /// Waits until a condition holds.
    func eventually(_ what: String, _ condition: () async throws -> Bool) async throws {
        _ = try await TestNetwork.value(what) { try await condition() ? true : nil }
    }

    /// Waits until there is a value.
    func value<Value>(_ what: String, _ look: () async throws -> Value?) async throws -> Value {
        try await TestNetwork.value(what, look)
    }

    /// - Parameter what: describes the awaited value; evaluated only on a timeout.
    static func value<Value>(_ what: @autoclosure () -> String, _ look: () async throws -> Value?)
        async throws -> Value
    {
        let end = ContinuousClock.now + patience
        var pause = Duration.milliseconds(5)
        while true {
            if let value = try await look() { return value }
            guard ContinuousClock.now < end else { throw TwoNodes.Late(what: what()) }
            try await Task.sleep(for: pause)
            pause = min(pause * 2, .milliseconds(50))
        }
    }
}
