import CLIKit
import SampleData

/// An organisation in the demo network.
struct DemoMember: Hashable, Sendable {
    /// Also names the member's data folder and its part of the sample.
    let kind: String
    let name: String
    /// Distance of the member's HTTP port from the first port.
    let portOffset: Int

    static let hospital = DemoMember(kind: "hospital", name: "City Hospital", portOffset: 0)
    static let clinic = DemoMember(kind: "clinic", name: "Harbour Clinic", portOffset: 1)
    /// The third member on etcd, so that any two are a majority. It starts without patients.
    static let practice = DemoMember(kind: "practice", name: "Hill Practice", portOffset: 2)

    /// The members that have patients and people in the sample.
    static let sampled = [hospital, clinic]
}

extension DemoMember {
    init(_ member: SampleMember) { self = member == .hospital ? .hospital : .clinic }
}

/// The paths and addresses that a demo uses.
struct DemoLayout: Sendable {
    /// An absolute path, so that printed paths work from any directory.
    let folder: String
    let firstPort: Int
    let usesEtcd: Bool

    /// How many consecutive ports a demo takes: one for each member, then the peer listeners.
    static func portCount(usingEtcd: Bool) -> Int { usingEtcd ? 6 : 3 }

    /// In starting order: the hospital founds the network and, without etcd, orders it.
    var members: [DemoMember] { DemoMember.sampled + (usesEtcd ? [.practice] : []) }
    var etcd: String { "\(folder)/etcd" }
    var sample: String { "\(folder)/sample" }
    var people: String { "\(folder)/people" }
    var browserWallets: String { "\(people)/browser" }
    /// In the founder's data directory, so that they are removed with the network.
    var finishedSteps: String { "\(data(.hospital))/demo-steps" }

    /// Where a member listens for other members' nodes. Without etcd, only the hospital does.
    func peerAddress(_ member: DemoMember) -> String {
        "localhost:\(firstPort + members.count + member.portOffset)"
    }

    func address(_ member: DemoMember) -> String { "localhost:\(firstPort + member.portOffset)" }
    func url(_ member: DemoMember) -> String { "http://\(address(member))" }
    func data(_ member: DemoMember) -> String { "\(folder)/\(member.kind)" }
    func log(_ member: DemoMember) -> String { "\(data(member)).out" }
    func genesis(_ member: DemoMember) -> String { "\(data(member))/genesis.cairn" }
    func wallet(_ member: DemoMember) -> String { "\(data(member))/wallets/administrator.wallet" }
    func wallet(_ user: SampleUser) -> String { "\(people)/\(user.label).wallet" }
    func browserWallet(_ user: SampleUser) -> String { "\(browserWallets)/\(user.label).wallet" }

    /// The options that run a command at a member as its administrator.
    func administrator(of member: DemoMember) -> [String] {
        ["--server", url(member), "--wallet", wallet(member)]
    }
}
