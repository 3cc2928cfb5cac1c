import CivilTime
package import ArgumentParser
package import ClientKit
package import Contracts
import FHIR
package import Identity
import LedgerCore

/// Options and submission for commands that need a majority of the members.
///
/// With one member the wallet's signature suffices. With more, the command waits on the ledger as a
/// proposal or, if the approvals contract is not active, its signatures are collected in a file.
package struct Acting: ParsableArguments {
    @Option(
        help: "With several members: collect their signatures in this file, within nine minutes.")
    package var out: String?

    @Option(help: "Days until a proposal expires, 1 to 30.")
    var days: UInt64 = 7

    @Option(
        help: ArgumentHelp(
            """
            Create a proposal that also requires these signatures; see `cairn network --help` for \
            the syntax.
            """,
            valueName: "text"))
    package var policy: String?

    @OptionGroup package var channel: ChannelOptions
    @OptionGroup package var server: ServerOptions
    @OptionGroup package var output: OutputOptions

    package init() {}

    package func validate() throws {
        guard (1...30).contains(days) else { throw ValidationError("--days must be 1 to 30") }
        guard out == nil || policy == nil else {
            throw ValidationError("--policy applies to proposals and cannot be combined with --out")
        }
    }

    /// Signs a command, then submits it, proposes it or writes it to `--out`.
    ///
    /// - Parameters:
    ///   - contract: the command's contract and version.
    ///   - what: the success message.
    ///   - about: extra fields of the JSON output.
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
            return output.tell("wrote \(out); others sign it with `cairn network stamp`")
        }
        guard status.members > 1 || policy != nil else {
            let id = try await handIn(
                intent(contract.name, contract.version, command, StampBuilder.afterMs))
            return output.tell("\(what), transaction \(id)", about + [("transaction", "\(id)")])
        }
        try requireProposals(status)
        let proposed = intent(contract.name, contract.version, command, Duration.days(days).ms)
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

    /// Throws if the ledger does not support proposals yet.
    private func requireProposals(_ status: ContractsStatus) throws {
        // A private channel takes its members from `main`, and runs no `members` contract.
        guard channel.channel == "main", !status.runs("approvals", 1) || !status.runs("members", 2)
        else { return }
        guard policy == nil else {
            throw CommandFailure(
                .refused, "no-proposals",
                "this ledger does not support proposals yet, which --policy requires",
                hint: "`cairn network activate` enables them")
        }
        throw CommandFailure(
            .refused, "needs-stamps",
            "administrators of a majority of the \(status.members) members must sign this",
            hint: "use --out FILE; others run `cairn network stamp FILE`, then you run "
                + "`cairn network submit FILE`, all within nine minutes")
    }
}

/// `--policy`.
package enum PolicyOption {
    /// The explanation of `--policy` in the help of `cairn network`.
    package static let words = """
        Changes to the whole ledger need administrators of more than half of the members. With one \
        member, the command applies the change. With several, it creates a proposal, which the \
        others approve with `cairn network approve`. --policy TEXT requires additional signatures:

          role:ROLE  role:ROLE@MEMBER  attribute:NAME=VALUE  member:MEMBER  person:ID
          and(…, …)  or(…, …)  outOf(2, …, …, …)

        MEMBER is a member's id, or its name in lower case with hyphens (city-hospital); the \
        default is the proposing member. Any term may be followed by a deadline such as `within 2 \
        days`, counted from one minute before the proposal to allow for clock skew.
        """

    /// The minimum time that others must have to sign, in ms.
    private static let leastMs = Duration.minutes(1).ms

    /// Parses a policy; a syntax error gives its position.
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
                hint: "see `cairn network --help` for the syntax; members are "
                    + labels.keys.sorted().joined(separator: ", "))
        }
        guard policy.deadlines(sinceMs: sinceMs).allSatisfy({ $0 >= nowMs + leastMs }) else {
            throw CommandFailure.usage(
                "\(name) has a deadline that leaves too little time to sign",
                hint: "allow at least two minutes")
        }
        return policy
    }
}

extension OutputOptions {
    /// A line for a person, or an object for a program.
    package func tell(_ line: String, _ members: [(String, String)] = []) {
        tell(lines: [line], members)
    }

    /// The same with several lines, since a line break within one is printed as an escape.
    package func tell(lines: [String], _ members: [(String, String)]) {
        guard json else { return lines.forEach { Output.line($0) } }
        Output.json(JSONObject.report(pairs: members).bytes)
    }

    /// Prints a proposal's status.
    package func tell(_ proposal: Proposal, _ about: [(String, String)] = []) {
        tell(
            "proposal \(proposal.id): \(proposal.standing)",
            about + [("proposal", "\(proposal.id)"), ("standing", proposal.standing)])
    }
}
