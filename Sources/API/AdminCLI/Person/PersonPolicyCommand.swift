import ArgumentParser
import CLIKit
import CairnClient
import Contracts
import FHIR
import LedgerCore

/// `cairn person policy`
struct PersonPolicyCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "policy",
        abstract: "Say what the member asks of its own staff, and what patients see of them.",
        discussion: """
            It takes a privacy officer. What no option names stays as it was said before. \
            docs/guides/sensitivity.md has the kinds of sensitive data.

            """
                + CommandStatus.discussion(
                    examples: "  cairn person policy --treating-only --restrict hiv,psy"))

    @Flag(
        inversion: .prefixedNo,
        help: "Staff see whom they treat: who has a visit, an appointment, a team, an order.")
    var treatingOnly: Bool?

    @Option(help: "So many days after its end a treatment still counts, 30 at first.")
    var days: UInt32?

    @Option(
        help: """
            For so many seconds staff read other members' records without word from them; 0: for \
            as long as the network lets them.
            """)
    var silenceSeconds: UInt32?

    @Option(
        help: """
            Sensitive data that staff see by consent or in an emergency alone, by commas: \
            \(Sensitivity.allCases.map(\.rawValue).joined(separator: ", ")); or none.
            """)
    var restrict: String?

    @Option(help: "What data are taken for that no rule can judge: as --restrict.")
    var unknown: String?

    @Option(help: "How patients see who read their records: name, role or department.")
    var readers: String?

    @Option(
        help: """
            When patients see reads that a law demanded: so many days later, or never. Single laws \
            by their codes, as in 30,ifsg-7=never,sgb-5=0.
            """)
    var delayDuties: String?

    @Option(
        help: """
            What it takes to write records: token, bound (a session, or a token that is bound to \
            a key) or key (the author's own).
            """)
    var writeBy: String?

    @OptionGroup package var channel: ChannelOptions
    @OptionGroup package var server: ServerOptions
    @OptionGroup package var output: OutputOptions

    init() {}

    func validate() throws {
        var policy = WireAccessPolicy()
        try change(&policy)
        guard days != 0 else { throw ValidationError("--days takes a number from 1 on") }
        guard ["name", "role", "department"].contains(readers ?? "name") else {
            throw ValidationError("--readers is name, role or department")
        }
        guard PersonPolicyCommand.tiers.contains(writeBy ?? "token") else {
            throw ValidationError("--write-by is token, bound or key")
        }
    }

    func run() async throws {
        let (asked, channel, output) = (self, channel.channel, output)
        try await server.withClient { client, wallet in
            var policy = try await client.ownPolicy()
            try asked.change(&policy)
            let id = try await ConsentAct.policy(policy).submit(
                client, wallet, witness: nil, channel)
            output.tell("done, transaction \(id)", [("transaction", "\(id)")])
        }
    }

    /// As `Tier` counts them.
    private static let tiers = ["token", "bound", "key"]

    /// Says anew what an option names, and nothing else: what protects patients does not end
    /// because somebody speaks of another thing.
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

    /// Days for all laws, and others for some, by their codes.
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
                    "--delay-duties has no days in \(part); write 30,ifsg-7=never")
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
    /// What the member of who asks demands of its staff.
    fileprivate func ownPolicy() async throws -> WireAccessPolicy {
        let answer = try await send(ClientRequest(.get, "/api/v1/people/me"))
        let text = try JSONDocument(parsing: answer.body).root["memberPolicy"]?.string
        guard let bytes = text.flatMap({ Hex.decode($0) }) else {
            throw ClientError.unexpected(what: "it does not say what the member demands by now")
        }
        return try Wire.decode(
            WireAccessPolicy.self, from: bytes, what: "policy", limitBytes: WireLimit.intentBytes)
    }
}
