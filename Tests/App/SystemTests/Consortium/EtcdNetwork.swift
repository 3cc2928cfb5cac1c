import Foundation
import LocalEtcd

/// Admitted members that order on an etcd cluster, all as real processes.
///
/// Every process is killed when nobody holds the network any more.
final class EtcdNetwork: Sendable {
    typealias Problem = Network.Problem

    /// Whether suites that need etcd run: `.enabled(if: EtcdNetwork.isPossible, "…")`. In CI they
    /// always do, so a missing etcd fails there.
    static var isPossible: Bool {
        LocalEtcd.isInstalled || ProcessInfo.processInfo.environment["CI"] != nil
    }

    static let names = ["Hospital", "Clinic", "Laboratory", "Pharmacy", "Hospice"]

    let folder: TempFolder
    let etcd: LocalEtcd
    /// The founder is the first.
    let members: [MemberNode]

    /// A network whose etcd and members the caller starts.
    init(folder: TempFolder, etcd: LocalEtcd, members: [MemberNode]) {
        self.folder = folder
        self.etcd = etcd
        self.members = members
    }

    /// Starts etcd, founds a network on it, admits the other members and waits for finality.
    ///
    /// - Parameters:
    ///   - count: Members, five at most.
    ///   - etcdCount: etcd servers. One is cheaper where the test does not stop any.
    ///   - founding: More options of the founder's first `cairn serve`, such as `--quorum`.
    ///   - onEtcd: `false` founds on `local` ordering; the nodes have etcd's client certificate.
    ///   - configure: Changes a member's settings, by index, before etcd and the members start.
    init(
        members count: Int = 3, etcdCount: Int = 3, founding: [String] = [], onEtcd: Bool = true,
        configure: (Int, inout MemberNode.Settings, LocalEtcd) async throws -> Void = { _, _, _ in }
    ) async throws {
        folder = try TempFolder("consortium")
        etcd = try LocalEtcd(folder: folder.path + "/etcd", count: etcdCount)
        var members: [MemberNode] = []
        for (index, name) in Self.names.prefix(count).enumerated() {
            var settings = MemberNode.Settings(
                data: "\(folder.path)/\(name)", port: try Network.freePort(),
                peerPort: try Network.freePort(), arguments: etcd.certificateArguments)
            try await configure(index, &settings, etcd)
            members.append(MemberNode(name: name, settings))
        }
        self.members = members
        try await etcd.start()
        let namesEndpoints = onEtcd && !members[0].settings.arguments.contains("--etcd")
        let endpoints = namesEndpoints ? ["--etcd", etcd.endpoints.joined(separator: ",")] : []
        try await members[0].start(["--member", members[0].name] + endpoints + founding)
        for index in members.indices.dropFirst() {
            try await admit(members[index], by: Array(members[..<index]))
        }
        try await agree()
    }

    /// Starts a new member's node. The first voter invites and proposes; the others approve.
    ///
    /// - Returns: The invitation link.
    @discardableResult
    func admit(_ member: MemberNode, by voters: [MemberNode]) async throws -> String {
        let link = try await voters[0].output(["network", "invite"])
        let (joining, id) = try await askToJoin(member, at: voters[0], link: link)
        try await decide(["network", "admit", id, "--yes"], by: voters)
        try await member.adopt(joining)
        return link
    }

    /// Starts a new member's node, and waits until the inviting member has its request.
    func askToJoin(_ member: MemberNode, at inviter: MemberNode, link: String) async throws
        -> (process: ChildProcess, id: String)
    {
        let joining = try member.spawn(["--member", member.name, "--join", link])
        var id = ""
        try await Network.eventually("\(member.name) asks to join") {
            guard joining.isRunning else { throw Problem(description: joining.stderr) }
            let waiting = try await inviter.output(["network", "requests"])
            let line = waiting.split(separator: "\n").first { $0.contains(member.name) }
            id = String(line?.prefix { $0 != " " } ?? "")
            return (!id.isEmpty, joining.stderr)
        }
        return (joining, id)
    }

    /// Runs a command at the first voter. If it makes a proposal, the others approve in turn until
    /// it is carried out.
    func decide(_ command: [String], by voters: [MemberNode]) async throws {
        var result = try await voters[0].run(command)
        guard result.exit == 0 else { throw Problem(description: "\(command): \(result)") }
        guard let proposal = try? Network.proposal(result) else { return }
        for voter in voters.dropFirst() where !result.stdout.contains("carried-out") {
            try await Network.eventually("\(voter.name) knows the proposal") {
                let known = try await voter.run(["network", "proposals"])
                return (known.stdout.contains(proposal), "\(known)")
            }
            result = try await voter.run(["network", "approve", proposal])
        }
        guard result.stdout.contains("carried-out") else {
            throw Problem(description: "\(command) was not carried out: \(result)")
        }
    }

    /// Waits until the members (by default, those that run) have the same newest block, and all
    /// that they had at the call is final at each.
    @discardableResult
    func agree(_ some: [MemberNode]? = nil, seconds: Double = 60) async throws -> MemberNode.Head {
        let members = some ?? members.filter(\.isRunning)
        var heads: [MemberNode.Head] = []
        var size: Int?
        try await Network.eventually("the members agree", seconds: seconds) {
            heads = []
            for member in members {
                guard let head = try? await member.head() else {
                    return (false, "\(member.name) does not answer\n\(logs)")
                }
                heads.append(head)
            }
            let wanted = size ?? heads.map(\.logSize).max() ?? 0
            size = wanted
            let agree = heads.allSatisfy { $0.hash == heads[0].hash && $0.finalSize >= wanted }
            return (agree, agree ? "" : "\(heads)\n\(logs)")
        }
        return heads[0]
    }

    /// Stops the members in good order and runs `cairn verify --data` on each; throws if one fails.
    func stopAndVerify() async throws {
        for member in members where member.isRunning { try await member.stop() }
        for member in members {
            let result = try await CairnBinary.run(["verify", "--data", member.settings.data])
            guard result.exit == 0 else { throw Problem(description: "\(member.name): \(result)") }
        }
    }

    /// The end of each member's log, for failure messages.
    var logs: String {
        members.map { "\($0.name): \($0.log.suffix(1_500))" }.joined(separator: "\n")
    }
}
