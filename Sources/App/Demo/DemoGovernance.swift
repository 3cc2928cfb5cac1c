import CairnKit
import Contracts
import FoundationEssentials

/// Makes the decisions that need a majority of the members, as their administrators would: the
/// founder's proposes, and others approve at their own nodes.
struct DemoGovernance {
    let layout: DemoLayout

    /// Leaves room for a block that is ordered in between.
    private static let activationBlocks: UInt64 = 3

    /// A `URL#INVITATION` link for one member.
    ///
    /// - Parameter relay: The address that leads it to the hospital, if not the hospital's own.
    func invite(_ member: DemoMember, through relay: String?) async throws -> String {
        let (url, invitation, _) = try await layout.client(layout.founder).with {
            try await $0.invite(member.admittedAs)
        }
        return (relay.map { "https://\($0)" } ?? "\(url)") + "#\(invitation.text)"
    }

    /// Admits a member if its node has asked to join.
    ///
    /// - Returns: Whether it is a member now.
    func admit(_ member: DemoMember) async throws -> Bool {
        guard let id = try? layout.client(member).wallet.member else { return false }
        return try await layout.client(layout.founder).with { client in
            let status = try await client.contracts(channel: DemoClient.channel)
            if status.roll.contains(where: { $0.id == id }) { return true }
            guard let request = try await client.joinRequests().first(where: { $0.member == id })
            else { return false }
            try await decide(request.command, version: request.version, status, client)
            return true
        }
    }

    /// Activates the contract versions that a network from an earlier release lacks, and waits
    /// until they run.
    func activateContracts() async throws {
        try await layout.client(layout.founder).with { client in
            var blocks = Self.activationBlocks
            try await waitUntil(
                "the ledger's contracts are not active", log: layout.log(layout.founder)
            ) {
                let status = try await client.contracts(channel: DemoClient.channel)
                let missing = status.program.filter { name, version in
                    version > status.contracts.first { $0.name == name }?.newest ?? 0
                }
                if !missing.isEmpty, status.pending == nil {
                    let command = Act.activate(
                        missing.map { ($0, $1) }, height: status.height + blocks,
                        release: Installation.release)
                    do {
                        try await stamp(command, status, client)
                    } catch ClientError.refused(_, let error) where error.code == "height-passed" {
                        // Members that have just restarted write many blocks.
                        blocks *= 2
                    }
                }
                return missing.isEmpty
            }
        }
    }

    /// Adds a role with the permissions of a built-in one.
    func define(role: String, like builtIn: Role) async throws {
        try await layout.client(layout.founder).with { client in
            let status = try await client.contracts(channel: DemoClient.channel)
            try await decide(Act.role(role, like: builtIn), version: 4, status, client)
        }
    }

    func vote(onBridge command: [UInt8]) async throws {
        try await layout.client(layout.founder).with { client in
            let status = try await client.contracts(channel: DemoClient.channel)
            try await decide(command, of: "bridges", version: 1, status, client)
        }
    }

    /// Proposes a command, and has members approve it until it is carried out.
    private func decide(
        _ command: [UInt8], of contract: String = "members", version: UInt32,
        _ status: ContractsStatus, _ client: CairnHTTPClient
    ) async throws {
        let founder = try layout.client(layout.founder)
        let intent = StampedIntent.intent(
            contract: contract, version: version, command: command, channel: DemoClient.channel,
            wallet: founder.wallet, nowMs: await client.stampClock(DemoClient.channel)(),
            nonce: Fresh.identifier())
        let id = Intent.id(of: intent.bytes)
        try await founder.submit(Act.propose(intent.bytes), to: "approvals")
        for member in try voters(status).prefix(status.members / 2) {
            let voter = try layout.client(member)
            // A node that has just been admitted does not answer at once.
            try await waitUntil("\(member.name) does not see a proposal", log: layout.log(member)) {
                let known = try? await voter.with {
                    try await $0.proposal(id, channel: DemoClient.channel)
                }
                return known != nil
            }
            try await voter.submit(Act.approve(id), to: "approvals")
        }
        try await waitUntil("a vote is not carried out", log: layout.log(layout.founder)) {
            try await client.proposal(id, channel: DemoClient.channel).standing == "carried-out"
        }
    }

    /// Collects the signatures in one transaction, as `cairn network stamp` does. A ledger from an
    /// earlier release may have no proposals.
    private func stamp(_ command: [UInt8], _ status: ContractsStatus, _ client: CairnHTTPClient)
        async throws
    {
        let founder = try layout.client(layout.founder).wallet
        var act = CollectedAct(
            StampedIntent.intent(
                contract: "members", version: 2, command: command, channel: DemoClient.channel,
                wallet: founder, nowMs: await client.stampClock(DemoClient.channel)(),
                nonce: Fresh.identifier()))
        try act.stamp(with: founder)
        for member in try voters(status) { try act.stamp(with: try layout.client(member).wallet) }
        _ = try await client.submit([StampedIntent(act)], channel: DemoClient.channel)
    }

    /// The members beside the founder that have a vote, the oldest first.
    private func voters(_ status: ContractsStatus) throws -> [DemoMember] {
        try layout.members.dropFirst().filter { member in
            guard FileManager.default.fileExists(atPath: layout.wallet(member)) else {
                return false
            }
            let id = try layout.client(member).wallet.member
            return status.roll.contains { $0.id == id }
        }
    }
}
