import CivilTime
import ArgumentParser
import CLIKit
import ClientKit
import Identity
import LedgerCore

struct PersonPlanRecoveryCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "person plan-recovery",
        "Choose the people or members who can give you a new key if you lose yours.",
        discussion: """
            Trustees may belong to any member. Together they could act as you once the delay has \
            passed, unless you revoke the new key first, so choose people who do not know each \
            other. Any administrator of a member can act for that member. Without --trustee and \
            --member, recovery by trustees is disabled. Your previous plan stays active until its \
            delay has passed; if you had none, the new plan becomes active after three days.

            If someone sets a plan in your name, revoke the key that signed it. That cancels the \
            plan if it is not yet active.
            """, examples: "--trustee 5d0c… --member 17aa… --needed 2", "")

    /// Longest delay that the ledger takes.
    private static let daysMax: UInt64 = 365

    @Option(help: "A person's id; may be repeated.") var trustee: [String] = []
    @Option(help: "A member's id; may be repeated.") var member: [String] = []
    @Option(help: "How many of them must approve. (default: all)") var needed: UInt32?
    @Option(help: "Days before a new key becomes valid, during which you can revoke it.")
    var days: UInt64 = 3
    @OptionGroup var change: PeopleChange

    func validate() throws {
        let all = try trustee.map(PeopleChange.person) + members()
        guard Set(all).count == all.count else {
            throw ValidationError("each --trustee and --member may be given only once")
        }
        if all.isEmpty, needed != nil {
            throw ValidationError("--needed requires at least one --trustee or --member")
        }
        if let needed, !all.isEmpty, !(1...all.count).contains(Int(needed)) {
            throw ValidationError("--needed must be 1 to \(all.count)")
        }
        guard days <= Self.daysMax else {
            throw ValidationError("--days must be at most \(Self.daysMax)")
        }
    }

    private func members() throws -> [Identifier] {
        try member.map { text in
            guard let id = Identifier(hex: text) else {
                throw ValidationError("a member id must be 32 lower-case hexadecimal digits")
            }
            return id
        }
    }

    func run() async throws {
        let change = change
        let trustees = try trustee.map(PeopleChange.person)
        let members = try members()
        let count = trustees.count + members.count
        let needed = needed ?? UInt32(count)
        let delayMs = count == 0 ? 0 : Duration.days(days).ms
        try await change.server.withClient { client, wallet in
            let command = PeopleCommand.planRecovery(
                person: wallet.person, trustees: trustees, members: members, needed: needed,
                delayMs: delayMs)
            try await change.hand(in: command, client, wallet)
        }
    }
}

struct PersonRecoverCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "person recover", "Propose a new key for a person, for their recovery trustees to approve.",
        discussion: """
            The person creates a wallet with `cairn wallet new --person ID` and gives you its \
            public key. Verify their identity first. The other trustees then run `cairn network \
            approve`, which shows the key's id; they should also have that id from the person \
            directly.
            """, examples: "5d0c… ed25519:Xq2…")

    @Argument(help: "The person's id.") var person: String
    @Argument(help: "The new public key, scheme:base64url, as `cairn wallet show` prints it.")
    var key: String
    @OptionGroup var change: PeopleChange

    func validate() throws {
        _ = try PeopleChange.person(person)
        guard KeyText.parse(key) != nil else {
            throw ValidationError("a key must be ed25519:…, p256:… or ml-dsa-65:…, in base64url")
        }
    }

    func run() async throws {
        guard let key = KeyText.parse(key) else { return }
        let change = change
        let person = try PeopleChange.person(person)
        try await change.server.withClient { client, wallet in
            try await change.propose(.recover(person: person, key: key), client, wallet)
        }
    }
}

extension PeopleChange {
    /// How long the others have to approve.
    private static let proposalLastsMs = Duration.days(7).ms

    /// Submits a command as a proposal for others to sign.
    func propose(
        _ command: PeopleCommand, _ client: CairnHTTPClient, _ wallet: Wallet
    ) async throws {
        let channel = channel.channel
        let proposed = StampedIntent.intent(
            contract: "people", version: command.version, command: command.bytes,
            channel: channel, wallet: wallet, nowMs: await client.stampClock(channel)(),
            lastsMs: Self.proposalLastsMs, nonce: Fresh.identifier())
        try await client.submit(
            Act.propose(proposed.bytes), to: "approvals", wallet, channel: channel)
        output.tell(try await client.proposal(Intent.id(of: proposed.bytes), channel: channel))
    }
}
