package import CairnKit

extension PortalFeature: CommandProvider {
    package static let commands: [CommandAudience: [any ParsableCommand.Type]] = [
        .privacy: [PortalCommand.self]
    ]
}

struct PortalCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        "portal", "Use one patient wallet and one account for all members.",
        discussion: """
            A wallet derives a separate key for each other member, so the ledger does not link \
            them. See docs/guides/patients.md.

            """, examples: "key Clinic", "connect Clinic",
        subcommands: [PortalKeyCommand.self, PortalConnectCommand.self])
}

struct PortalKeyCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "portal key", "Show the person id and public key for another member to enrol.",
        examples: "Clinic", "Clinic --out clinic.wallet")

    @Argument(help: "The other member: its name or id.") var member: String
    @Option(help: "Your person id there, if you already have one. (default: a derived id)")
    var person: String?
    @Option(help: "Also write a wallet with this key, for commands sent to that member.")
    var out: String?
    @Option(help: "That member's address, to store in the wallet.") var memberServer: String?
    @Flag(help: "Encrypt that wallet with a passphrase.") var passphrase = false
    @OptionGroup var signing: SigningOptions

    func validate() throws {
        if let person { _ = try PeopleChange.person(person) }
        guard out != nil || memberServer == nil && !passphrase else {
            throw ValidationError("--member-server and --passphrase require --out")
        }
    }

    func run() async throws {
        let derived = try await signing.server.withClient { client, wallet in
            let other = try await MemberLookup.find(member, client, signing.channel).id
            return try wallet.derived(
                for: other, person: try person.map(PeopleChange.person) ?? wallet.person(at: other),
                server: memberServer)
        }
        if let out {
            try derived.write(to: out, passphrase: passphrase ? WalletOpening.newPassphrase() : nil)
        }
        let key = "ed25519:" + Base64.encodeURL(derived.defaultKey.publicKey.bytes)
        signing.output.tell(
            lines: ["person \(derived.person)", "key    \(key)"],
            [("person", "\(derived.person)"), ("key", key)])
    }
}

struct PortalConnectCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "portal connect", "Show another member's records, rules and access log in your account.",
        discussion: """
            Signs a consent there for yourself alone. The first time, give that member's \
            invitation, and tell its staff the code that this prints. Or have it enrol the key \
            from `cairn portal key`.

            """, examples: "Clinic --invitation 5d0c-17aa-90d1-4e1b-9ac1", "Clinic --patient 41")

    @Argument(help: "The other member: its name or id.") var member: String
    @Option(help: "The patient's id here, for guardians. (default: yourself, or your only ward)")
    var patient: String?
    @Option(help: "The code or link of that member's invitation.") var invitation: String?
    @OptionGroup var signing: SigningOptions

    /// How long the first records may take to arrive, and how often that is checked.
    private static let patience = (total: Duration.seconds(30), step: Duration.milliseconds(100))

    func run() async throws {
        try await signing.server.withClient { client, wallet in
            let other = try await MemberLookup.find(member, client, signing.channel)
            let id = try await account(client).id
            if let invitation, let code = try await accept(invitation, id, other.id, client, wallet)
            {
                return signing.output.tell("tell the staff the code \(code)", [("code", code)])
            }
            try await connect(id, to: other.id, client, wallet)
            let end = ContinuousClock.now + Self.patience.total
            while ContinuousClock.now < end {
                let connections = try await account(client).connections
                if let found = connections.first(where: { $0.member == other.id }) {
                    return signing.output.tell("connected \(found.id)", [("connection", found.id)])
                }
                try await Task.sleep(for: Self.patience.step)
            }
            throw ClientError.unexpected(what: "the consent is signed, but no records arrived yet")
        }
    }

    private func account(_ client: CairnHTTPClient) async throws -> AccountList.Patient {
        let all = try await client.answer(to: AccountList.route.call()).patients
        let found = all.first { one in
            patient.map { $0 == one.id } ?? (!one.isWard || all.count == 1)
        }
        guard let found else {
            throw CommandFailure.usage(
                all.isEmpty
                    ? "this wallet has no patient record here" : "specify whose records to connect",
                hint: all.isEmpty
                    ? "ask the registration desk to link your account with your record"
                    : "use --patient with one of: " + all.map(\.id).joined(separator: ", "))
        }
        return found
    }

    /// Returns the code for the member's staff; `nil` once they have signed.
    private func accept(
        _ text: String, _ patient: String, _ member: Identifier, _ client: CairnHTTPClient,
        _ wallet: Wallet
    ) async throws -> String? {
        guard let code = Acceptance.code(in: text) else {
            throw CommandFailure.usage(
                "--invitation is not valid", hint: "give its link, or its code of 20 characters")
        }
        let digest = Acceptance.digest(of: code, at: member)
        let stamp = try wallet.defaultKey.stamp(intent: digest, purpose: .author)
        let signed = SignedInvitation(
            member: member, invitation: digest, stamp: Hex.encode(Wire.encode(stamp.wire)))
        let progress = try await client.answer(
            to: SignedInvitation.route.call(patient, body: signed))
        return progress.isActive ? nil : progress.code
    }

    private func connect(
        _ patient: String, to member: Identifier, _ client: CairnHTTPClient, _ wallet: Wallet
    ) async throws {
        let challenge = PortalCall.challenge(custodian: member, homePerson: wallet.person)
        let proof = try wallet.key(at: member).stamp(intent: challenge, purpose: .author)
        var call = try SigningTask.connecting.call(patient, query: ["member": "\(member)"])
        call.request = post(Wire.encode(proof.wire), call.request.target)
        let task = try await client.answer(to: call)
        let derived = try wallet.derived(for: member, person: task.signer.person)
        let key =
            task.signer.keys.contains("\(derived.defaultKey.id)")
            ? derived.defaultKey : wallet.defaultKey
        for command in task.commands {
            let basis = try Wire.command(WireOpenBasis.self, from: Hex.decode(command) ?? [])
            // The node that relays it must not obtain a consent for its staff in this way.
            guard basis.kind == AccessRule.Kind.consent.rawValue,
                basis.purposes == [PurposeOfUse.patrqt.rawValue]
            else { throw ClientError.unexpected(what: "the consent is not for the patient alone") }
            let intent = StampedIntent.intent(
                contract: Contracts.Name.basis.rawValue,
                command: ConsentContractCommand.open(basis).bytes, channel: signing.channel,
                wallet: derived, nowMs: await client.stampClock(signing.channel)(),
                nonce: Fresh.identifier()
            ).bytes
            var item = WireSubmitItem()
            item.intent = intent.field
            item.stamps = [try key.stamp(intent: Intent.id(of: intent), purpose: .author).wire]
            _ = try await client.send(
                post(Wire.encode(item), "/api/v1/portal/transactions?member=\(member)"))
        }
    }

    private func post(_ body: [UInt8], _ target: String) -> ClientRequest {
        ClientRequest(
            .post, target, headers: [("Content-Type", "application/x-protobuf")],
            body: .bytes(body, digest: nil))
    }
}
