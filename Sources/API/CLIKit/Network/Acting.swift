package import ArgumentParser
package import CairnClient
package import Contracts
import FHIR
package import Identity
import LedgerCore

/// What the commands share that concern the whole ledger: the majority of the members decides.
///
/// With one member the wallet's stamp suffices. With more, the act waits on the ledger as a
/// proposal; where the ledger does not run approvals yet, its stamps are collected in a file.
package struct Acting: ParsableArguments {
    @Option(help: "Several members: collect their stamps in this file, for ten minutes at most.")
    package var out: String?

    @Option(help: "How many days a proposal waits, 1 to 30.")
    var days: UInt64 = 7

    @Option(
        help: ArgumentHelp(
            "Propose it, and ask for these stamps besides; `cairn network --help` has the words.",
            valueName: "text"))
    package var policy: String?

    @OptionGroup package var channel: ChannelOptions
    @OptionGroup package var server: ServerOptions
    @OptionGroup package var output: OutputOptions

    package init() {}

    package func validate() throws {
        guard (1...30).contains(days) else { throw ValidationError("--days is 1 to 30") }
        guard out == nil || policy == nil else {
            throw ValidationError("--policy goes with a proposal, and --out makes none")
        }
    }

    /// Stamps a command, and brings it about or on its way.
    ///
    /// - Parameters:
    ///   - contract: whose command it is, and of which version.
    ///   - what: what is said once it is done.
    ///   - about: more members of the answer in JSON.
    package func act(
        _ command: [UInt8], of contract: (name: String, version: UInt32) = ("members", 2),
        _ status: ContractsStatus, _ client: CairnHTTPClient, _ wallet: Wallet,
        _ what: String = "done", about: [(String, String)] = []
    ) async throws {
        let now = await client.stampClock(channel.channel)()
        func intent(_ contract: String, _ version: UInt32, _ command: [UInt8], _ lastsMs: UInt64)
            -> Intent
        {
            StampedIntent.intent(
                contract: contract, version: version, command: command, channel: channel.channel,
                wallet: wallet, nowMs: now, lastsMs: lastsMs, nonce: Fresh.identifier())
        }
        func handIn(_ intent: Intent) async throws -> Digest {
            var act = CollectedAct(intent)
            try act.stamp(with: wallet)
            _ = try await client.submit([StampedIntent(act)], channel: channel.channel)
            return act.id
        }
        if let out {
            var act = CollectedAct(
                intent(contract.name, contract.version, command, CollectedAct.lastsMs))
            try act.stamp(with: wallet)
            try FileWriting.write(act.bytes, to: out)
            return output.tell("wrote \(out); others add their stamps with `cairn network stamp`")
        }
        guard status.members > 1 || policy != nil else {
            let id = try await handIn(
                intent(contract.name, contract.version, command, StampBuilder.afterMs))
            return output.tell("\(what), transaction \(id)", about + [("transaction", "\(id)")])
        }
        try requireProposals(status)
        let proposed = intent(contract.name, contract.version, command, days * 86_400_000)
        let asked = try PolicyOption.read(policy, status, sinceMs: proposed.notBeforeMs, nowMs: now)
        _ = try await handIn(
            intent(
                "approvals", 1, Act.propose(proposed.bytes, needing: asked),
                asked?.stampLastsMs(sinceMs: proposed.notBeforeMs, nowMs: now)
                    ?? StampBuilder.afterMs))
        let after = try await client.proposal(
            Intent.id(of: proposed.bytes), channel: channel.channel)
        output.tell(after, about)
    }

    /// Refuses where the ledger keeps no proposals yet.
    private func requireProposals(_ status: ContractsStatus) throws {
        guard !status.runs("approvals", 1) || !status.runs("members", 2) else { return }
        guard policy == nil else {
            throw CommandFailure(
                .refused, "no-proposals", "the ledger keeps no proposals yet, and so no policy",
                hint: "`cairn network activate` begins them")
        }
        throw CommandFailure(
            .refused, "needs-stamps",
            "most of the \(status.members) members' administrators must stamp this",
            hint: "use --out FILE; others run `cairn network stamp FILE`, then you run "
                + "`cairn network submit FILE`, all within ten minutes")
    }
}

/// `--policy`.
package enum PolicyOption {
    /// What is said of it in the help of `cairn network`.
    package static let words = """
        What concerns the whole ledger takes administrators of more than half of the members: with \
        one member the command does it, with more it proposes it, and others run `cairn network \
        approve`. --policy TEXT asks for more stamps besides:

          role:ROLE  role:ROLE@MEMBER  attribute:NAME=VALUE  member:MEMBER  person:ID
          and(…, …)  or(…, …)  outOf(2, …, …, …)

        MEMBER is a member's name in lower case with hyphens (city-hospital), or its id; without \
        it the member that proposes is meant. After each part a deadline may stand, `within 2 \
        days`; it counts from a minute before the proposal, as clocks differ.
        """

    /// Time that others have at least, in ms.
    private static let leastMs: UInt64 = 60_000

    /// The policy that a text asks for; says at which place it cannot be read.
    ///
    /// - Parameter name: what the text is called in an error.
    package static func read(
        _ text: String?, _ status: ContractsStatus, sinceMs: UInt64, nowMs: UInt64,
        as name: String = "--policy"
    ) throws -> SignaturePolicy? {
        guard let text else { return nil }
        let labels = MemberLabels(status.roll).ids
        let policy: SignaturePolicy
        do throws(SignaturePolicy.TextError) {
            policy = try SignaturePolicy(text: text, members: labels)
        } catch {
            let before = String(decoding: text.utf8.prefix(error.offset).suffix(40), as: UTF8.self)
            throw CommandFailure.usage(
                "\(name), \(error)" + (before.isEmpty ? "" : ", after “\(before)”"),
                hint: "`cairn network --help` has the words; members are "
                    + labels.keys.sorted().joined(separator: ", "))
        }
        guard policy.deadlines(sinceMs: sinceMs).allSatisfy({ $0 >= nowMs + leastMs }) else {
            throw CommandFailure.usage(
                "\(name) has a deadline before which hardly anybody can stamp",
                hint: "give people two minutes at least")
        }
        return policy
    }
}

extension OutputOptions {
    /// A line for a person, or an object for a program.
    package func tell(_ line: String, _ members: [(String, String)] = []) {
        guard json else { return Output.line(line) }
        var writer = JSONWriter()
        writer.beginObject()
        for (name, value) in members { writer.member(name, value) }
        writer.endObject()
        Output.json(writer.bytes)
    }

    /// Where a proposal stands.
    package func tell(_ proposal: Proposal, _ about: [(String, String)] = []) {
        tell(
            "proposal \(proposal.id): \(proposal.standing)",
            about + [("proposal", "\(proposal.id)"), ("standing", proposal.standing)])
    }
}
