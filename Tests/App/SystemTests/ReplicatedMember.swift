import Foundation
import NodeSupport
import Testing

/// A hospital with two nodes beside a clinic with one. Its fragments lie in folders that both nodes
/// reach, and at the clinic.
struct ReplicatedMember {
    let network: EtcdNetwork
    let first: MemberNode
    let second: MemberNode
    let clinic: MemberNode
    /// Of the second node.
    let id: String

    var wallet: String { first.settings.data + "/wallets/administrator.wallet" }

    /// - Parameter before: runs while the hospital has one node, on the shared storage.
    static func start(arguments: [String] = [], before: (MemberNode) async throws -> Void)
        async throws -> ReplicatedMember
    {
        let network = try await EtcdNetwork(members: 2, etcdCount: 1) { index, settings, _ in
            settings.arguments += arguments
            if index == 1 { settings.arguments += ["--host-fragments", "256MiB"] }
        }
        let first = network.members[0]
        let clinic = network.members[1]
        let data = network.folder.path + "/replica"
        let adding = ["network", "add-node", "--data", first.settings.data, "--to", data, "--json"]
        let refused = try await first.run(adding)
        #expect(
            refused.exit != 0 && "\(refused)".contains("a replica cannot reach it"), "\(refused)")

        let host = try NodeIdentity.open(DataDirectory(clinic.settings.data)).member
        let backends =
            (1...5).map {
                #"{"name":"s\#($0)","directory":"\#(network.folder.path)/shared/\#($0)"}"#
            }
            + [#"{"name":"clinic","peer":"\#(clinic.peerURL)","member":"\#(host)"}"#]
        try await first.stop()
        try Data(#"{"providers":[\#(backends.joined(separator: ","))]}"#.utf8)
            .write(to: URL(filePath: first.settings.data + "/providers.json"))
        try await first.start()
        try await network.agree()
        try await before(first)
        try await name("Adalind", at: try await first.client())

        let added = try JSONSerialization.jsonObject(
            with: Data(try await first.output(adding).utf8))
        var settings = first.settings
        settings.data = data
        settings.port = try Network.freePort()
        settings.peerPort = try Network.freePort()
        let member = ReplicatedMember(
            network: network, first: first, second: MemberNode(name: "Replica", settings),
            clinic: clinic, id: try #require((added as? [String: Any])?["node"] as? String))
        try await member.second.start()
        try await member.expect(member.second, "role: replica; in sync")
        return member
    }

    /// Waits until `/readyz` of a node says something.
    func expect(_ node: MemberNode, _ words: String) async throws {
        try await Network.eventually("\(node.name) says '\(words)'") {
            let text = (try? await node.readiness().text) ?? ""
            return (text.contains(words), "\(text)\n\(first.log)\n\(second.log)")
        }
    }

    /// Runs a command at a node as the hospital's administrator, with signed requests.
    func run(_ arguments: [String], at node: MemberNode) async throws -> CommandResult {
        try await CairnBinary.run(arguments + ["--server", node.url, "--wallet", wallet])
    }

    /// The same; throws if it fails.
    @discardableResult
    func output(_ arguments: [String], at node: MemberNode) async throws -> String {
        let result = try await run(arguments, at: node)
        guard result.exit == 0 else {
            throw Network.Problem(description: "\(arguments): \(result)\n\(node.log)")
        }
        return result.stdout.trimmingCharacters(in: .whitespacesAndNewlines)
    }
}
