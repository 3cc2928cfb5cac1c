import CLIKit

/// An organisation in the demo network.
struct DemoMember: Hashable, Sendable {
    /// Also names the member's data folder and its part of the sample.
    let kind: String
    let name: String
    /// Distance of the member's HTTP port from the first port.
    let portOffset: Int

    static let hospital = DemoMember(kind: "hospital", name: "City Hospital", portOffset: 0)
    static let clinic = DemoMember(kind: "clinic", name: "Harbour Clinic", portOffset: 1)

    /// In starting order: the hospital founds the network and orders its transactions.
    static let all = [hospital, clinic]
}

/// The paths and addresses that a demo uses.
struct DemoLayout: Sendable {
    /// An absolute path, so that printed paths work from any directory.
    let folder: String
    let firstPort: Int

    /// Where the hospital listens for other members' nodes.
    var peerAddress: String { "localhost:\(firstPort + 2)" }
    var sample: String { "\(folder)/sample" }
    var people: String { "\(folder)/people" }

    func address(_ member: DemoMember) -> String { "localhost:\(firstPort + member.portOffset)" }
    func url(_ member: DemoMember) -> String { "http://\(address(member))" }
    func data(_ member: DemoMember) -> String { "\(folder)/\(member.kind)" }
    func log(_ member: DemoMember) -> String { "\(data(member)).out" }
    func genesis(_ member: DemoMember) -> String { "\(data(member))/genesis.cairn" }
    func wallet(_ member: DemoMember) -> String { "\(data(member))/wallets/administrator.wallet" }

    /// The options that run a command at a member as its administrator.
    func administrator(of member: DemoMember) -> [String] {
        ["--server", url(member), "--wallet", wallet(member)]
    }
}
