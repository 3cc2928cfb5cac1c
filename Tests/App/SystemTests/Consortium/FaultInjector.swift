import Foundation
import LocalEtcd
import TestSupport

/// One thing that goes wrong, with the index of its member or etcd server.
enum Fault: Sendable, Equatable {
    case killMember(Int), pauseMember(Int), fillMemberDisk(Int)
    case killEtcd(Int), pauseEtcd(Int), fillEtcdDisk(Int)
    /// The member reaches no etcd server.
    case partitionMember(Int)
    /// No member reaches the etcd server.
    case partitionEtcd(Int)
    /// No member reaches another.
    case partitionPeers
    case skewMember(Int, seconds: Int64)
    /// Go reads the clock without the C library, so all members' clocks move the other way.
    case skewEtcd(seconds: Int64)

    /// One of each kind that this machine allows, in random order and with random targets.
    static func deck(using random: inout SeededGenerator) -> [Fault] {
        func target() -> Int { Int.random(in: 0..<3, using: &random) }
        var deck: [Fault] = [
            .killMember(target()), .pauseMember(target()), .partitionMember(target()),
            .killEtcd(target()), .pauseEtcd(target()), .partitionEtcd(target()), .partitionPeers,
            .skewMember(target(), seconds: [-7_200, -90, -20][target()]),
            .skewMember(target(), seconds: [20, 90, 7_200][target()]),
            .skewEtcd(seconds: [-10, 10, 20][target()]),
        ]
        let disks: [Fault] = [.fillMemberDisk(target()), .fillEtcdDisk(target())]
        if SmallDisk.isPossible { deck += disks }
        return deck.shuffled(using: &random)
    }

    var isSkew: Bool {
        switch self {
        case .skewMember, .skewEtcd: true
        default: false
        }
    }

    /// The member that need not write while this lasts.
    var victim: Int? {
        switch self {
        case .killMember(let index), .pauseMember(let index), .fillMemberDisk(let index),
            .partitionMember(let index), .skewMember(let index, _):
            index
        case .killEtcd, .pauseEtcd, .fillEtcdDisk, .partitionEtcd, .partitionPeers, .skewEtcd: nil
        }
    }
}

/// Three members and three etcd servers whose links, disks and clocks a test controls.
final class FaultInjector {
    let network: EtcdNetwork
    /// By member, then by etcd server.
    private let etcdLinks: [[Relay]]
    /// In front of each member's peer port.
    private let peerLinks: [Relay]
    private let clocks: [SetClock]
    /// The members', then the etcd servers'; empty where tmpfs cannot be mounted.
    private let disks: [SmallDisk]

    init() async throws {
        var etcdLinks = [[Relay]]()
        var peerLinks = [Relay]()
        var clocks = [SetClock]()
        var disks = [SmallDisk]()
        for _ in 0..<(SmallDisk.isPossible ? 6 : 0) {
            disks.append(try await SmallDisk.roomy())
        }
        network = try await EtcdNetwork { index, settings, etcd in
            let links = try etcd.endpoints.map { try Relay(to: URL(string: $0)?.port ?? 0) }
            let peerLink = try Relay(to: settings.peerPort)
            let clock = try await SetClock()
            settings.arguments += [
                "--etcd", links.map { "https://127.0.0.1:\($0.port)" }.joined(separator: ","),
                "--peer-url", "https://127.0.0.1:\(peerLink.port)",
            ]
            settings.environment = clock.environment
            etcdLinks.append(links)
            peerLinks.append(peerLink)
            clocks.append(clock)
            guard !disks.isEmpty else { return }
            settings.data = disks[index].path + "/data"
            let data = disks[3 + index].path + "/data"
            try FileManager.default.createDirectory(
                atPath: data, withIntermediateDirectories: false,
                attributes: [.posixPermissions: 0o700])
            try FileManager.default.createSymbolicLink(
                atPath: etcd.data(index), withDestinationPath: data)
        }
        self.etcdLinks = etcdLinks
        self.peerLinks = peerLinks
        self.clocks = clocks
        self.disks = disks
    }

    func inject(_ fault: Fault) async throws {
        switch fault {
        case .killMember(let index): try await network.members[index].kill()
        case .pauseMember(let index): try network.members[index].server().signal(SIGSTOP)
        case .fillMemberDisk(let index): try await disks[index].exhaust()
        case .killEtcd(let index): network.etcd.kill(index)
        case .pauseEtcd(let index): network.etcd.pause(index)
        case .fillEtcdDisk(let index): try await disks[3 + index].exhaust()
        case .partitionMember(let index): for link in etcdLinks[index] { link.partition() }
        case .partitionEtcd(let index): for links in etcdLinks { links[index].partition() }
        case .partitionPeers: for link in peerLinks { link.partition() }
        case .skewMember(let index, let seconds): try clocks[index].set(seconds)
        case .skewEtcd(let seconds): for clock in clocks { try clock.set(-seconds) }
        }
    }

    /// Ends the faults. Only a member that was killed is started: one that crashed stays down.
    func heal(_ faults: [Fault]) async throws {
        for link in etcdLinks.joined() + peerLinks { link.release() }
        for clock in clocks { try clock.set(0) }
        for fault in faults {
            switch fault {
            case .pauseMember(let index): try network.members[index].server().signal(SIGCONT)
            case .pauseEtcd(let index): network.etcd.resume(index)
            case .fillMemberDisk(let index): try await disks[index].relieve()
            case .fillEtcdDisk(let index): try await disks[3 + index].relieve()
            default: break
            }
        }
        // etcd exits when its disk is full.
        for server in network.etcd.endpoints.indices { try network.etcd.launch(server) }
        for case .killMember(let index) in faults { try await network.members[index].start() }
    }
}

extension SmallDisk {
    /// Only what is used takes memory.
    private static let roomyMebibytes = 2_048

    /// A disk that fills only through `exhaust`.
    static func roomy() async throws -> SmallDisk { try await SmallDisk(mebibytes: roomyMebibytes) }

    /// Shrinks the disk to a little more than it holds, so that filling it takes little memory.
    func exhaust() async throws {
        let attributes = try FileManager.default.attributesOfFileSystem(forPath: path)
        let free = (attributes[.systemFreeSize] as? NSNumber)?.intValue ?? 0
        try await resize(mebibytes: Self.roomyMebibytes - free >> 20 + 80)
        try fill("filler", leavingMebibytes: 0)
    }

    func relieve() async throws {
        try await resize(mebibytes: Self.roomyMebibytes)
        try remove("filler")
    }
}
