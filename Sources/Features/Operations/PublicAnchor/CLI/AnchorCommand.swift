package import CairnKit
import FoundationEssentials
import StudiesContract

extension PublicAnchorFeature: CommandProvider {
    package static let commands: [CommandAudience: [any ParsableCommand.Type]] = [
        .members: [AnchorCommand.self]
    ]
}

struct AnchorCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        "anchor", "Show the public anchor, and pay by hash lock (experimental).",
        discussion: "The node needs --anchor-rpc. See docs/guides/public-anchor.md.",
        examples: "status", "lock 0.25 --claim 9c2e…",
        subcommands: [Status.command, Bill.self, Lock.command, Withdraw.command, Redeploy.command])

    struct Status: RouteCommand {
        static let configuration = CommandConfiguration(
            "anchor status", "Show this member's account, contract and payments.", examples: "")

        func call() throws -> PrintedCall { try AnchorRoutes.status.call().printingFields() }
    }

    struct Bill: AsyncParsableCommand {
        static let configuration = CommandConfiguration(
            "anchor invoice", "Offer your genome to a study for a payment, or collect that.",
            examples: "0.1 --patient 41 --study Genes", "0.1 --patient 41 --study Genes --collect")

        @Argument(help: "The amount, in the chain's currency.") var amount: String
        @Option(help: "The id of the Patient whose genome is offered.") var patient: String
        @Option(help: "The study to which it is offered.") var study: String
        @Flag(help: "Once the amount is locked: consent to the study, which releases it.")
        var collect = false
        @OptionGroup var server: ServerOptions
        @OptionGroup var output: OutputOptions

        func run() async throws {
            try await server.withClient { client, wallet in
                let call = try AnchorRoutes.invoice.call(body: await request(client, wallet))
                try await client.show(call, output) { report in
                    [(report.state.map { "collected, \($0): " } ?? "") + (report.invoice ?? "")]
                }
            }
        }

        /// Takes all steps but the last.
        private func request(_ client: CairnHTTPClient, _ wallet: Wallet) async throws
            -> InvoiceRequest
        {
            var request = InvoiceRequest(amount: amount, patient: patient, study: study)
            let offer = try await client.answer(to: AnchorRoutes.invoice.call(body: request))
            guard let consent = offer.consent.flatMap({ Hex.decode($0) }) else { return request }
            let (salt, nonce) = try wallet.lockSecret(consent, wei: Ether.wei(amount))
            request.hash = Payment.hash(salt, nonce: nonce)
            guard collect else { return request }
            request.salt = salt
            _ = try await client.answer(to: AnchorRoutes.invoice.call(body: request))
            let intent = try StampedIntent(
                contract: Contracts.Name.studies.rawValue, command: consent, channel: "main",
                wallet: wallet, nowMs: await client.stampClock("main")(), nonce: nonce)
            _ = try await client.submit([intent], channel: "main")
            request.transaction = intent.id
            return request
        }
    }

    struct Lock: RouteCommand {
        static let configuration = CommandConfiguration(
            "anchor lock", "Lock money for a claim or a genome, for seven days.",
            discussion: "`cairn claim pay --reference INVOICE` releases a claim's lock.",
            examples: "0.25 --claim 9c2e…", "1:0x5aAe…:7f3a…:0.1:c41d… --study Genes")

        @Argument(help: "An amount in the chain's currency, or the invoice for a genome.")
        var what: String
        @Option(help: "The id of the approved claim that the amount is for.") var claim: String?
        @Option(help: "The study that the invoice is for.") var study: String?

        func call() throws -> PrintedCall {
            var request = LockRequest(claim: claim, study: study)
            if claim == nil { request.invoice = what } else { request.amount = what }
            return try AnchorRoutes.lock.call(body: request).printingFields()
        }
    }

    struct Redeploy: RouteCommand {
        static let configuration = CommandConfiguration(
            "anchor redeploy", "Begin a new contract after a restore that lost anchored blocks.",
            examples: "")

        func call() throws -> PrintedCall {
            try AnchorRoutes.redeploy.call().printing { _ in
                ["`cairn anchor status` will show the new contract; give it to all who verify"]
            }
        }
    }

    struct Withdraw: RouteCommand {
        static let configuration = CommandConfiguration(
            "anchor withdraw", "Send funds out of this member's account.",
            examples: "1.5 --to 0x5aAe…")

        @Argument(help: "The amount, in the chain's currency.") var amount: String
        @Option(help: "The receiver's address, with its EIP-55 checksum.") var to: String

        func call() throws -> PrintedCall {
            let request = PayoutRequest(amount: amount, receiver: to, id: Fresh.identifier())
            return try AnchorRoutes.withdraw.call(body: request).printingFields()
        }
    }
}

extension Wallet {
    /// The secret of a genome's lock. It is derived, so an offer leaves nothing to keep.
    func lockSecret(_ consent: [UInt8], wei: UInt128) throws -> (salt: Digest, nonce: Identifier) {
        let key =
            switch defaultKey.material {
            case .ed25519(let key): SymmetricKey(data: key.rawRepresentation)
            case .p256(let key): SymmetricKey(data: key.rawRepresentation)
            }
        let bytes = HKDF<SHA256>.deriveKey(
            inputKeyMaterial: key, info: Array("cairn/v1/hash-lock\0\(wei)\0".utf8) + consent,
            outputByteCount: Digest.size + Identifier.size
        ).withUnsafeBytes { [UInt8]($0) }
        return (
            try Digest(field: bytes.prefix(Digest.size), of: "salt"),
            try Identifier(field: bytes.suffix(Identifier.size), of: "nonce")
        )
    }
}
