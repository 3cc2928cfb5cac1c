import ArgumentParser
import CLIKit
import CairnClient
import Identity
import LedgerCore

/// `cairn person add-key PERSON KEY`
struct PersonAddKeyCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "add-key", abstract: "Register a further key of a person.",
        discussion: """
            It takes an administrator. To somebody else's keys they add one that is good only \
            after the days that this person said, or three, unless it is their first; until then \
            the person can revoke it. To have it good at once, the person runs this, and an \
            administrator agrees with `cairn network approve`.

            A passkey is the 33 bytes of its compressed point. It stamps for the domain that it \
            was made for (--relying-party ID), on the pages that are named (--origin URL).


            """
                + CommandStatus.discussion(examples: "  cairn person add-key 5d0c… ed25519:Xq2…"))

    @Argument(help: "The person's id.")
    var person: String

    @Argument(help: "The public key, scheme:base64url, as `cairn wallet show` prints it.")
    var key: String

    @Option(help: "The domain that a passkey was made for.")
    var relyingParty: String?

    @Option(help: "A page on which the passkey may stamp: scheme, host, port. May be repeated.")
    var origin: [String] = []

    @OptionGroup package var change: PeopleChange

    init() {}

    func validate() throws {
        _ = try PeopleChange.person(person)
        guard KeyText.parse(key, at: try party()) != nil else {
            throw ValidationError(
                "a key is \(KeyText.words), in base64url; --relying-party and --origin go with "
                    + "webauthn")
        }
    }

    /// Where a passkey may be used; `nil` where nothing is said of it.
    private func party() throws -> RelyingParty? {
        guard let relyingParty else {
            guard origin.isEmpty else { throw ValidationError("--origin wants --relying-party") }
            return nil
        }
        do {
            return try RelyingParty(id: relyingParty, origins: origin)
        } catch {
            throw ValidationError(
                "a relying party is a domain name in lower case with 1 to "
                    + "\(RelyingParty.originsMax) origins")
        }
    }

    func run() async throws {
        guard let key = KeyText.parse(key, at: try party()) else { return }
        let (change, person) = (change, try PeopleChange.person(person))
        let command = PeopleCommand.addKey(person: person, key: key)
        try await change.server.withClient { client, wallet in
            do {
                try await change.hand(in: command, client, wallet)
            } catch let error as ClientError
                where error.code == "policy-not-met" && person == wallet.person
            {
                try await change.propose(command, client, wallet)
            }
        }
    }
}

/// `cairn person revoke-key PERSON KEY`
struct PersonRevokeKeyCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "revoke-key", abstract: "End a key of a person, for good.",
        discussion: """
            An administrator does it, and everybody for themselves: with another key when a device \
            is lost, or with any of theirs when somebody asked for a new key in their name. Whom \
            the person named with this key (`cairn person plan-recovery`), and who does not count \
            yet, never will.


            """
                + CommandStatus.discussion(examples: "  cairn person revoke-key 5d0c… 91ab…"))

    @Argument(help: "The person's id.")
    var person: String

    @Argument(help: "The key's id, 64 hexadecimal digits.")
    var key: String

    @OptionGroup package var change: PeopleChange

    init() {}

    func validate() throws {
        _ = try PeopleChange.person(person)
        guard Digest(hex: key) != nil else {
            throw ValidationError("a key's id has 64 hexadecimal digits, in lower case")
        }
    }

    func run() async throws {
        guard let key = Digest(hex: key) else { return }
        let (change, person) = (change, try PeopleChange.person(person))
        try await change.server.withClient { client, wallet in
            let command = PeopleCommand.revokeKey(person: person, key: key)
            // Before version 3 it takes an administrator, also for one's own.
            let status = try await client.contracts(channel: change.channel.channel)
            try await change.hand(
                in: command, client, wallet, version: status.runs("people", 3) ? 3 : nil)
        }
    }
}
