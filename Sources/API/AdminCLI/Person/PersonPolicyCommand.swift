import ArgumentParser
import CLIKit
import ClientKit
import Contracts
import FHIR
import LedgerCore

struct PersonPolicyCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "person policy",
        """
        Set the member's access policy for its staff, and what patients see of their reads.
        """,
        discussion: """
            Requires a privacy officer. Settings that you do not specify are unchanged. See \
            docs/guides/sensitivity.md for the sensitivity classes.

            """, examples: "--restrict hiv,psy", "--no-treating-only")

    @Flag(
        inversion: .prefixedNo,
        help: """
            Limit staff to the patients whom they treat; initially on at a hospital or practice.
            """)
    var treatingOnly: Bool?

    @Flag(
        inversion: .prefixedNo,
        help: "Limit clerks, technicians and pharmacists to the records that their roles need.")
    var leastPrivilege: Bool?

    @Option(
        help: "Days that a treatment relationship lasts after the treatment ends; initially 30.")
    var days: UInt32?

    @Option(
        help: """
            Seconds for which staff can still read another member's records after losing contact \
            with it; 0 uses the network's limit.
            """)
    var silenceSeconds: UInt32?

    @Option(
        help: """
            Comma-separated classes that staff see only with consent or break-glass access: \
            \(Sensitivity.allCases.map(\.rawValue).joined(separator: ", ")); or none.
            """)
    var restrict: String?

    @Option(help: "The classes of records that no rule can classify; same values as --restrict.")
    var unknown: String?
    @Option(help: "How patients see who read their records: name, role or department.")
    var readers: String?

    @Option(
        help: """
            Days before patients see reads made under a legal duty, or never. Override it per \
            statute by code, as in 30,ifsg-7=never,sgb-5=0.
            """)
    var delayDuties: String?

    @Option(
        help: """
            The minimum credential for writing records: token, bound (a session or key-bound \
            token) or key (the author's own key).
            """)
    var writeBy: String?

    @OptionGroup var channel: ChannelOptions
    @OptionGroup var server: ServerOptions
    @OptionGroup var output: OutputOptions

    func validate() throws {
        var policy = WireAccessPolicy()
        try change(&policy)
        guard days != 0 else { throw ValidationError("--days must be at least 1") }
        guard ["name", "role", "department"].contains(readers ?? "name") else {
            throw ValidationError("--readers must be name, role or department")
        }
        guard PersonPolicyCommand.tiers.contains(writeBy ?? "token") else {
            throw ValidationError("--write-by must be token, bound or key")
        }
    }

    func run() async throws {
        let asked = self
        let channel = channel.channel
        let output = output
        try await server.withClient { client, wallet in
            let before = try await client.ownPolicy()
            var policy = before
            try asked.change(&policy)
            var id = Digest.zero
            if let isOn = asked.leastPrivilege {
                id = try await client.submit(
                    LedgerSetting.leastPrivilege(isOn).bytes, to: Contracts.Name.settings.rawValue,
                    wallet, channel: channel)
            }
            if asked.leastPrivilege == nil || policy != before {
                id = try await ConsentContractCommand.policy(policy).submit(
                    client, wallet, witness: nil, channel)
            }
            output.tell("done, transaction \(id)", [("transaction", "\(id)")])
        }
    }

    /// Indexed by `Tier`'s raw value.
    private static let tiers = ["token", "bound", "key"]

    /// Changes only the settings that were specified, so that no protection is lost by omission.
    private func change(_ policy: inout WireAccessPolicy) throws {
        if let treatingOnly { policy.needsRelationship = treatingOnly }
        if let silenceSeconds { policy.staleMs = UInt64(silenceSeconds) * 1_000 }
        if let days { policy.relationshipDays = days }
        if let restrict { policy.restricted = try SensitivityOption.bits(restrict) }
        if let unknown { policy.unknown = try SensitivityOption.bits(unknown) }
        if let readers { policy.readers = readers }
        if let delayDuties {
            (policy.dutyDelayDays, policy.dutyDelays) = try PersonPolicyCommand.delays(delayDuties)
        }
        if let writeBy {
            policy.writeTier = UInt32(PersonPolicyCommand.tiers.firstIndex(of: writeBy) ?? 0)
        }
    }

    /// Parses `--delay-duties`: the default delay in days, and overrides by statute code.
    static func delays(_ text: String) throws -> (days: UInt32, others: [WireDutyDelay]) {
        var days: UInt32?
        var others: [String: UInt32] = [:]
        for part in text.split(separator: ",", omittingEmptySubsequences: false) {
            let words = part.split(separator: "=", omittingEmptySubsequences: false)
            let number =
                words.last == "never" ? WireDutyDelay.never : words.last.flatMap { UInt32($0) }
            switch words.count {
            case 1 where number != nil && days == nil: days = number
            case 2 where number != nil && Name.isValid(String(words[0])):
                others[String(words[0])] = number
            default:
                throw ValidationError(
                    """
                    --delay-duties has an invalid entry “\(part)”; expected a list such as \
                    30,ifsg-7=never
                    """)
            }
        }
        return (
            days ?? 0,
            others.sorted { $0.key < $1.key }.map { statute, days in
                var delay = WireDutyDelay()
                delay.statute = statute
                delay.days = days
                return delay
            }
        )
    }
}

extension CairnHTTPClient {
    /// The staff access policy of the caller's member.
    fileprivate func ownPolicy() async throws -> WireAccessPolicy {
        let answer = try await send(ClientRequest(.get, "/api/v1/people/me"))
        let text = try JSONDocument(parsing: answer.body).root["memberPolicy"]?.string
        guard let bytes = text.flatMap({ Hex.decode($0) }) else {
            throw ClientError.unexpected(what: "it does not contain the member's current policy")
        }
        return try Wire.decode(
            WireAccessPolicy.self, from: bytes, what: "policy", limitBytes: WireLimit.intentBytes)
    }
}
