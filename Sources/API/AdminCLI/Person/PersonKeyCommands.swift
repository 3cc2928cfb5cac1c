import ArgumentParser
import CLIKit
import ClientKit
import FHIR
import Glibc
import Identity
import LedgerCore

struct PersonAddKeyCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "person add-key", "Register an additional key for a person.",
        discussion: """
            Requires an administrator. A key added for someone else becomes valid after the delay \
            in that person's recovery plan (three days by default), unless it is their first key; \
            until then the person can revoke it. To make a key valid immediately, the person runs \
            this command and an administrator approves it with `cairn network approve`.

            A passkey is given as its 33-byte compressed point. It signs only for the domain it \
            was created for (--relying-party ID), on the listed origins (--origin URL).
            """, examples: "5d0c… ed25519:Xq2…")

    @Argument(help: "The person's id.") var person: String
    @Argument(help: "The public key, scheme:base64url, as `cairn wallet show` prints it.")
    var key: String
    @Option(help: "The domain that the passkey was created for.") var relyingParty: String?
    @Option(help: "An origin (scheme, host, port) where the passkey may sign; may be repeated.")
    var origin: [String] = []
    @OptionGroup var change: PeopleChange

    func validate() throws {
        _ = try PeopleChange.person(person)
        guard KeyText.parse(key, at: try party()) != nil else {
            throw ValidationError(
                """
                a key must be \(KeyText.words), in base64url; --relying-party and --origin are \
                required for webauthn and not allowed otherwise
                """)
        }
    }

    /// The passkey's WebAuthn relying party; `nil` without `--relying-party`.
    private func party() throws -> RelyingParty? {
        guard let relyingParty else {
            guard origin.isEmpty else { throw ValidationError("--origin requires --relying-party") }
            return nil
        }
        do {
            return try RelyingParty(id: relyingParty, origins: origin)
        } catch {
            throw ValidationError(
                "a relying party must be a lower-case domain name with 1 to "
                    + "\(RelyingParty.originsMax) origins")
        }
    }

    func run() async throws {
        guard let key = KeyText.parse(key, at: try party()) else { return }
        let change = change
        let person = try PeopleChange.person(person)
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

struct PersonRevokeKeyCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "person revoke-key", "Permanently revoke a person's key.",
        discussion: """
            An administrator can revoke a key, and so can its owner: with another key if a device \
            is lost, or with any of their keys if someone requested a new key in their name. \
            Revoking a key also cancels any recovery plan (`cairn person plan-recovery`) that it \
            signed and that is not yet active.
            """, examples: "5d0c… 91ab…")

    @Argument(help: "The person's id.") var person: String
    @Argument(help: "The key's id, 64 hexadecimal digits.") var key: String
    @Flag(help: "List what the key signed, and end the access that it granted.") var stolen = false
    @Option(help: "With --stolen: the earliest day of the theft, as 2026-05-17.") var since: String?
    @OptionGroup var change: PeopleChange

    func validate() throws {
        _ = try PeopleChange.person(person)
        if let since,
            !stolen || since.count != 10
                || FHIRTime.range(since)?.lowMs ?? .max > Int64(time(nil)) * 1_000
        {
            throw ValidationError("--since requires --stolen and a past day such as 2026-05-17")
        }
        guard Digest(hex: key) != nil else {
            throw ValidationError("a key id must be 64 lower-case hexadecimal digits")
        }
    }

    func run() async throws {
        guard let key = Digest(hex: key) else { return }
        let change = change
        let person = try PeopleChange.person(person)
        try await change.server.withClient { client, wallet in
            let command = PeopleCommand.revokeKey(person: person, key: key)
            // Before version 3, revoking even one's own key requires an administrator.
            let status = try await client.contracts(channel: change.channel.channel)
            // A key that revokes itself cannot authenticate afterwards, so report the theft first.
            let isSigner = try wallet.defaultKey.signingKey.publicKey().id == key
            if stolen, isSigner { try await reportTheft(client) }
            do {
                try await change.hand(
                    in: command, client, wallet, version: status.runs("people", 3) ? 3 : nil)
            } catch let error as ClientError
                where stolen && !isSigner
                && ["key-revoked", "unknown-subject", "policy-not-met"].contains(error.code)
            {
                // The key was revoked before the theft was known; the theft report checks that.
            }
            if stolen, !isSigner { try await reportTheft(client) }
        }
    }

    private func reportTheft(_ client: CairnHTTPClient) async throws {
        let body = try await client.send(
            ClientRequest(
                .post, "/api/v1/stolen-keys/\(key)" + (since.map { "?since=\($0)" } ?? ""))
        ).body
        guard !change.output.json else { return Output.json(body) }
        let report = try JSONDocument(parsing: body).root
        for (name, words) in [("ended", "ended"), ("toReview", "check yourself")] {
            for line in report.items(name).compactMap(\.string) { Output.line("\(words): \(line)") }
        }
    }
}
