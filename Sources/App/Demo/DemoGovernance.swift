import CairnKit
import Contracts
import FoundationEssentials

/// Makes the decisions that need a majority of the members.
///
/// The demo holds every administrator's wallet, so each decision is one transaction with all their
/// signatures, as `cairn network stamp` collects them, and waits for no other member's node.
struct DemoGovernance {
    let layout: DemoLayout

    /// Leaves room for a block that is ordered in between.
    private static let activationBlocks: UInt64 = 3

    /// A `URL#INVITATION` link for one member.
    ///
    /// - Parameter relay: The address that leads it to the hospital, if not the hospital's own.
    func invite(through relay: String?) async throws -> String {
        let (url, invitation, _) = try await layout.client(layout.founder).with {
            try await $0.invite()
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
            try await decide(request.command, status, client)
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
                        try await decide(command, status, client)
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

    /// Leaves break-glass access to the members that treat patients.
    func nameCareProviders() async throws {
        try await layout.client(layout.founder).with { client in
            let status = try await client.contracts(channel: DemoClient.channel)
            let others = DemoMember.further.map(\.name)
            let members = status.roll.filter { !others.contains($0.name) }.map(\.id).sorted()
            let command = PeopleCommand.nameAuthorities(
                attribute: CareProviders.attribute, members: members)
            guard status.runs("people", command.version),
                !status.authorities.contains(where: { $0.attribute == CareProviders.attribute })
            else { return }
            try await decide(command.bytes, of: "people", version: command.version, status, client)
        }
    }

    func vote(onBridge command: [UInt8]) async throws {
        try await layout.client(layout.founder).with { client in
            let status = try await client.contracts(channel: DemoClient.channel)
            try await decide(command, of: "bridges", version: 1, status, client)
        }
    }

    private func decide(
        _ command: [UInt8], of contract: String = "members", version: UInt32 = 2,
        _ status: ContractsStatus,
        _ client: CairnHTTPClient
    ) async throws {
        let founder = try layout.client(layout.founder).wallet
        // Version 1 understands one signature only.
        let needsMajority = status.runs("members", 2)
        var act = CollectedAct(
            StampedIntent.intent(
                contract: contract, version: needsMajority ? version : 1, command: command,
                channel: DemoClient.channel, wallet: founder,
                nowMs: await client.stampClock(DemoClient.channel)(), nonce: Fresh.identifier()))
        try act.stamp(with: founder)
        for member in layout.members.dropFirst() where needsMajority {
            guard let wallet = try? layout.client(member).wallet,
                status.roll.contains(where: { $0.id == wallet.member })
            else { continue }
            try act.stamp(with: wallet)
        }
        _ = try await client.submit([StampedIntent(act)], channel: DemoClient.channel)
    }
}
