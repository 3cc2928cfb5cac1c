import AccessPolicy
import ClientKit
import Contracts
import FeatureKit
import Gateway
import HTTPKit
import Identity
import LedgerCore
import LedgerRuntime
import Logging
import NodeHost
import NodeSupport
import PeerAPI
import RecordStore
import Replication
import ServiceLifecycle
import Synchronization
import struct LedgerCore.Digest

/// A member of a `TestNetwork`. It stays the same across restarts of its node.
final class TestMember: Sendable {
    let name: String
    let clock: HandClock
    private let listens: Bool
    private let process: Mutex<Process>
    /// `false` for `--no-offline-writes`, from its next start on.
    let takesOfflineWrites = Mutex(true)
    /// `--slow-link`, likewise.
    let hasSlowLink = Mutex(false)

    /// `--notice-host` for the nodes that start from now on.
    static let noticeHosts = Mutex<Set<String>>([])

    /// One run of the node.
    private struct Process {
        let party: SharingParty
        let port: Int
        let peerURL: String
        let services: ServiceGroup
        let work: Task<Void, any Error>
        var isRunning = true
    }

    init(_ name: String, _ configuration: NodeConfiguration, _ clock: HandClock) async throws {
        self.name = name
        self.clock = clock
        listens = !TestNetwork.behindRouters.contains(name)
        process = Mutex(try await TestMember.run(configuration, clock, listens: listens))
    }

    /// Whether this node knows the way to another's current process, or needs none.
    func hasFound(_ other: TestMember) -> Bool {
        let peers = node.consortium.peers
        let id = other.node.identity.node
        guard other !== self, peers.isInService(id), peers.isInService(node.identity.node) else {
            return true
        }
        return peers.address(of: id)?.url == other.peerURL
    }

    /// The node with its first administrator, for what needs no HTTP.
    var party: SharingParty { process.withLock { $0.party } }
    var node: CairnNode { party.node }
    var id: Identifier { party.member }
    var directory: DataDirectory { node.configuration.directory }
    /// Such as `127.0.0.1:49152`.
    var authority: String { "127.0.0.1:\(process.withLock { $0.port })" }
    var url: String { "http://" + authority }
    var peerURL: String { process.withLock { $0.peerURL } }
    var isRunning: Bool { process.withLock { $0.isRunning } }

    /// Who is a practitioner, too.
    var administrator: TestPerson { TestPerson(member: self, wallet: party.wallet) }

    // MARK: People

    /// Enrols somebody, with a Practitioner if they have a name.
    func enrol(_ roles: Role..., name: String? = nil) async throws -> TestPerson {
        var random = SystemRandomNumberGenerator()
        let wallet = try Wallet(
            network: node.identity.genesis.digest, person: Identifier(using: &random), member: id,
            label: "test", server: nil, keys: [WalletKey.generate()])
        let enrolment = PeopleCommand.enrol(
            person: wallet.person, member: id,
            keys: [try wallet.defaultKey.signingKey.publicKey()],
            roles: roles.map(\.rawValue).sorted())
        _ = try await party.stamp("people", enrolment.bytes, nowMs: clock.now())
        let person = TestPerson(member: self, wallet: wallet)
        if let name {
            try await put(
                "Practitioner", "\(person.id)",
                person.identifier + #","name":[{"text":"\#(name)"}]"#)
        }
        return person
    }

    /// Enrols a patient, and writes the Patient that is theirs.
    ///
    /// - Parameters:
    ///   - more: further elements, each after a comma.
    ///   - identifiers: further identifiers, each after a comma.
    func enrolPatient(_ id: String, _ more: String = "", identifiers: String = "") async throws
        -> TestPerson
    {
        let person = try await enrol(.patient)
        try await put("Patient", id, person.identifier.dropLast() + identifiers + "]" + more)
        return person
    }

    // MARK: Records

    /// Creates or changes a resource, as the administrator; gives its record.
    ///
    /// - Parameter more: its elements, each after a comma.
    @discardableResult
    func put(_ type: String, _ id: String, _ more: String = "") async throws -> Identifier {
        try await party.put(type, id, more)
    }

    /// Shares all records of a patient; gives the share's id.
    @discardableResult
    func share(patient: String, with other: TestMember) async throws -> Digest {
        try await party.stamp(
            "sharing", try party.prepare(patient, with: other.id), nowMs: clock.now())
    }

    /// Erases a patient's records, and waits until every holder has confirmed.
    func erase(patient: String) async throws {
        let officer = try await enrol(.privacyOfficer)
        var rows = try await node.records.erasure.scope(.subject(patient))
        for follower in node.services.all((any ImportFollower).self) {
            for row in rows where row.type == "Patient" {
                rows += try await follower.unmatched(naming: row.record)
            }
        }
        let records = Set(rows.map(\.record)).sorted()
        let act = ErasureContractCommand.request(
            records: records, ground: "unlawful", reason: "checked")
        let erasure = try await officer.stamp("erasure", act.bytes)
        _ = try await TestNetwork.value("Patient/\(patient) is erased") {
            try node.engine.state.erasure(erasure)?.standing == .done ? true : nil
        }
    }

    // MARK: Running

    func start() async throws {
        let started = try await TestMember.run(
            node.configuration, clock, listens: listens,
            offlineWrites: takesOfflineWrites.withLock { $0 },
            slowLink: hasSlowLink.withLock { $0 })
        process.withLock { $0 = started }
    }

    /// Stops its node. From then on its people work at `replica`, another node of this member.
    func stop(andContinueAt replica: TestMember) async throws {
        try await stop()
        let next = replica.process.withLock { $0 }
        process.withLock { $0 = next }
    }

    func stop() async throws {
        let running = process.withLock { process in
            process.isRunning = false
            return process
        }
        await running.services.triggerGracefulShutdown()
        try await running.work.value
        try running.party.node.close()
    }

    private static func run(
        _ configuration: NodeConfiguration, _ clock: HandClock, listens: Bool,
        offlineWrites: Bool = true,
        slowLink: Bool = false
    ) async throws
        -> Process
    {
        let node = try await CairnNode.open(configuration, clock: { clock.now() })
        if offlineWrites { try node.allowOfflineWrites() }
        node.consortium.peers.isLinkSlow = slowLink
        var logger = Logger(label: "test")
        logger.logLevel = .error
        let listening = try PeerListening(listen: listens ? "127.0.0.1:0" : nil, url: nil)
        let outside = OutsideClient(notices: NoticeClient(inside: noticeHosts.withLock { $0 }))
        let service = try NodeService(node, listening: listening, outside: outside, logger: logger)
        let (ports, found) = AsyncStream<Int>.makeStream()
        let gateway = GatewayServer(
            node: node,
            configuration: GatewayConfiguration(
                port: 0, version: "0", peerURL: { await listening.address() },
                outside: OutsideTransport(outside)),
            logger: logger, clock: { clock.now() }, onReady: { found.yield($0) })
        let listener = try listening.server(node, logger)
        let services = ServiceGroup(
            configuration: .init(services: [service, listener, gateway], logger: logger))
        let work = Task {
            defer { found.finish() }
            try await services.run()
        }
        var ready = ports.makeAsyncIterator()
        guard let port = await ready.next() else {
            try await work.value
            throw CancellationError()
        }
        let wallet = try WalletFile.read(configuration.directory.administratorWallet)
            .unlock(passphrase: nil)
        let caller = Caller(
            person: wallet.person, member: node.identity.member,
            roles: [.administrator, .practitioner], tier: .ownKey, key: nil, evidence: .zero)
        return Process(
            party: try SharingParty(node, caller), port: port,
            peerURL: listens
                ? try await TestNetwork.value("it listens") { await listening.address() } : "",
            services: services, work: work)
    }
}
