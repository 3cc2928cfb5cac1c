import ArgumentParser
import CLIKit
import CairnClient
import Identity
import LedgerCore

/// `cairn person plan-recovery`
struct PersonPlanRecoveryCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "plan-recovery",
        abstract: "Name people or members who can give you a new key when you have lost yours.",
        discussion: """
            They may be at any member. Together they could act as you once the days are over, \
            unless you revoke the new key before: name people who do not know each other. For a \
            member any administrator there speaks. Without --trustee and --member nobody can any \
            more. Whom you named before still counts until the days that you said then are over. \
            If that was nobody, the first ones count after three days.

            If you hear that somebody named others in your name, revoke the key that did it: who \
            does not count yet never will.


            """
                + CommandStatus.discussion(
                    examples: """
                          cairn person plan-recovery --trustee 5d0c… --member 17aa… --needed 2
                          cairn person plan-recovery
                        """))

    /// Longest delay that the ledger takes.
    private static let daysMax: UInt64 = 365

    @Option(help: "A person's id; may be repeated.")
    var trustee: [String] = []

    @Option(help: "A member's id; may be repeated.")
    var member: [String] = []

    @Option(help: "How many of them it takes. (default: all)")
    var needed: UInt32?

    @Option(help: "How many days the new key waits, in which you can still revoke it.")
    var days: UInt64 = 3

    @OptionGroup package var change: PeopleChange

    init() {}

    func validate() throws {
        let all = try trustee.map(PeopleChange.person) + members()
        guard Set(all).count == all.count else {
            throw ValidationError("name each person and member once")
        }
        if all.isEmpty, needed != nil {
            throw ValidationError("--needed wants at least one --trustee or --member")
        }
        if let needed, !all.isEmpty, !(1...all.count).contains(Int(needed)) {
            throw ValidationError("--needed is 1 to \(all.count)")
        }
        guard days <= Self.daysMax else {
            throw ValidationError("--days is \(Self.daysMax) at most")
        }
    }

    private func members() throws -> [Identifier] {
        try member.map { text in
            guard let id = Identifier(hex: text) else {
                throw ValidationError("a member's id has 32 hexadecimal digits, in lower case")
            }
            return id
        }
    }

    func run() async throws {
        let (change, trustees) = (change, try trustee.map(PeopleChange.person))
        let members = try members()
        let count = trustees.count + members.count
        let needed = needed ?? UInt32(count)
        let delayMs = count == 0 ? 0 : days * 86_400_000
        try await change.server.withClient { client, wallet in
            let command = PeopleCommand.planRecovery(
                person: wallet.person, trustees: trustees, members: members, needed: needed,
                delayMs: delayMs)
            try await change.hand(in: command, client, wallet)
        }
    }
}

/// `cairn person recover PERSON KEY`
struct PersonRecoverCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "recover",
        abstract: "Ask those whom a person trusts to give them a new key.",
        discussion: """
            The person makes a wallet with `cairn wallet new --person ID` and tells you its key. \
            Be sure that it is they. Others whom they named run `cairn network approve`, and see \
            the key's id there: the person should have told it to them, too.


            """
                + CommandStatus.discussion(examples: "  cairn person recover 5d0c… ed25519:Xq2…"))

    @Argument(help: "The person's id.")
    var person: String

    @Argument(help: "The new public key, scheme:base64url, as `cairn wallet show` prints it.")
    var key: String

    @OptionGroup package var change: PeopleChange

    init() {}

    func validate() throws {
        _ = try PeopleChange.person(person)
        guard KeyText.parse(key) != nil else {
            throw ValidationError("a key is ed25519:…, p256:… or ml-dsa-65:…, in base64url")
        }
    }

    func run() async throws {
        guard let key = KeyText.parse(key) else { return }
        let (change, person) = (change, try PeopleChange.person(person))
        try await change.server.withClient { client, wallet in
            try await change.propose(.recover(person: person, key: key), client, wallet)
        }
    }
}

extension PeopleChange {
    /// How long the others have.
    private static let proposalLastsMs: UInt64 = 7 * 86_400_000

    /// Has a command wait for the stamps of others.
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
