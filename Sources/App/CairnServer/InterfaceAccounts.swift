import CairnKit
import Governance
import ServiceLifecycle

/// The people without keys as whom interfaces act if their settings name no user. What a system
/// writes is then attributed to that system, and not to somebody who never saw it.
struct InterfaceAccounts: Sendable {
    private struct Account {
        let person: Identifier
        let name: String
        let role: Role
        let signer: Wallet
    }

    /// Runs the interfaces once the accounts are enrolled. Their connections wait until then.
    private struct Enrolling: Service {
        let accounts: InterfaceAccounts
        let interfaces: [any Service]

        func run() async throws {
            await cancelWhenGracefulShutdown { await accounts.enrol() }
            try await withThrowingDiscardingTaskGroup { group in
                for interface in interfaces { group.addTask { try await interface.run() } }
            }
        }
    }

    private let node: CairnNode
    private let retries: RetryQueue<Identifier>
    /// Those that are not on the ledger yet.
    private var missing: [Account] = []

    init(_ node: CairnNode) {
        self.node = node
        retries = RetryQueue("interface-accounts", node.services)
    }

    /// The id of an interface's account. It follows from the member and the name, so restarts and
    /// replicas have the same one.
    ///
    /// - Parameters:
    ///   - name: what the list of people shows, such as "HL7 v2 interface laboratory".
    ///   - setting: where the operator can name a user instead.
    /// - Throws: `CommandFailure` with status 2 if it is not enrolled, and cannot be.
    mutating func person(_ name: String, role: Role, setting: String) throws -> Identifier {
        let domain = Array("cairn/v1/interface-account\0".utf8)
        let digest = Digest.sha256(domain + node.identity.member.bytes + Array(name.utf8))
        let person = try Identifier(field: digest.bytes.prefix(Identifier.size), of: "account")
        guard try node.people.person(person) == nil else { return person }
        guard let signer = try administratorWallet() else {
            throw CommandFailure.usage(
                "the \(name) needs an account, and the administrator's wallet cannot enrol one",
                hint: "start without it, run `cairn client service NAME --role \(role.rawValue)`, "
                    + "and give that person's id as \(setting)")
        }
        missing.append(Account(person: person, name: name, role: role, signer: signer))
        return person
    }

    /// The services to run in place of those of the interfaces.
    func services(_ interfaces: [any Service]) -> [any Service] {
        missing.isEmpty ? interfaces : [Enrolling(accounts: self, interfaces: interfaces)]
    }

    /// `nil` if it was moved, has a passphrase, or no longer signs for an administrator.
    private func administratorWallet() throws -> Wallet? {
        let directory = node.configuration.directory
        guard let wallet = try directory.openAdministratorWallet(with: node.identity.keys) else {
            return nil
        }
        // A node that has just joined may not have the block that enrols its administrator yet.
        guard let owner = try node.people.person(wallet.person) else { return wallet }
        let hasKey = owner.keys.contains { $0.id == wallet.defaultKey.id && !$0.revoked }
        return hasKey && owner.knownRoles.contains(.administrator) ? wallet : nil
    }

    /// Returns once all are on the ledger, or the task is cancelled.
    private func enrol() async {
        for account in missing where !Task.isCancelled {
            await retries.retry(account.person) {
                if try node.people.person(account.person) == nil { try await submit(account) }
                guard node.role?.isPrimary ?? true else { return }
                try node.services[Roster.self].change(account.person) { $0.name = account.name }
            }
        }
    }

    private func submit(_ account: Account) async throws {
        let member = node.identity.member
        let command = PeopleCommand.enrol(
            person: account.person, member: member, keys: [], roles: [account.role.rawValue])
        let intent = try StampedIntent(
            contract: Contracts.Name.people.rawValue, command: command.bytes,
            channel: CairnNode.channel, wallet: account.signer,
            nowMs: max(node.records.clock(), node.engine.head.tip.timeMs),
            nonce: Fresh.identifier(), version: command.version)
        let item = SubmittedItem(
            intentBytes: intent.intentBytes, stamps: intent.stamps, contents: [],
            idempotencyKey: nil)
        let caller = Caller(
            person: account.signer.person, member: member, roles: [.administrator], tier: .ownKey,
            key: account.signer.defaultKey.id, evidence: .zero)
        for result in await node.submit([item], caller: caller) {
            if let refusal = try result.get().receipt.refused { throw LedgerProblem.error(refusal) }
        }
    }
}
