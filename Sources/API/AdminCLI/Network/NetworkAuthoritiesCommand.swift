import ArgumentParser
import CLIKit
import ClientKit
import Contracts
import FHIR
import LedgerCore

struct NetworkAuthoritiesCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        "network authorities", "List or set the members that can attest an attribute of people.",
        discussion: """
            An administrator of any of these members can then grant the attribute to people of any \
            member with `cairn person grant`. Grants by other members no longer count. Attributes \
            without authorities are attested by a person's own member. The authorities of \
            care-provider may break the glass for other members' records, as hospitals and \
            practices may. Insurers, manufacturers and research institutes never may.
            """, examples: "", "specialty 'Medical Board' Hospital", "specialty --none")

    @Argument(help: "The attribute's name, for example specialty. (default: list all)")
    var attribute: String?
    @Argument(help: "The members that can attest it from now on, by name or id.")
    var members: [String] = []
    @Flag(help: "Remove the authorities, so that a person's own member attests the attribute.")
    var none = false
    @OptionGroup var acting: Acting

    func validate() throws {
        guard let attribute else {
            guard !none, acting.out == nil, acting.policy == nil else {
                throw ValidationError("--none, --out and --policy require an attribute")
            }
            return
        }
        guard Name.isValid(attribute) else {
            throw ValidationError(
                """
                an attribute name must consist of lower-case letters, digits and hyphens, without \
                =VALUE
                """)
        }
        guard members.isEmpty == none else {
            throw ValidationError("specify either the members that attest \(attribute), or --none")
        }
    }

    func run() async throws {
        try await acting.server.withClient { client, wallet in
            let channel = acting.channel.channel
            let status = try await client.contracts(channel: channel)
            guard let attribute else { return Self.tell(status, acting.output) }
            var ids = Set<Identifier>()
            for member in members {
                ids.insert(try await MemberLookup.find(member, client, channel).id)
            }
            if attribute.hasPrefix(CareProviders.attribute) {
                try await Self.checkKinds(of: ids, client)
            }
            let before = status.authorities.first { $0.attribute == attribute }?.members ?? []
            for member in status.roll
            where !none && before.contains(member.id) && !ids.contains(member.id) {
                Output.error(
                    TerminalText.escaped("warning: this removes \(member.name) from \(attribute)")
                        + "\n")
            }
            let command = PeopleCommand.nameAuthorities(
                attribute: attribute, members: ids.sorted())
            try await acting.act(
                command.bytes, of: ("people", command.version), status, client, wallet)
        }
    }

    /// A member's kind outranks the list of care providers, so say where the two differ.
    private static func checkKinds(of named: Set<Identifier>, _ client: CairnHTTPClient)
        async throws
    {
        let report = try await client.answer(to: .get("/api/v1/ledger/main/contracts"))
        for member in report.items("roll") {
            guard let id = member["id"]?.string.flatMap({ Identifier(hex: $0) }),
                let kind = member["kind"]?.string.flatMap(MemberKind.init(rawValue:))
            else { continue }
            let fact = "\(member["name"]?.string ?? "") is \(kind.phrase)"
            guard kind.hasPatients || !named.contains(id) else {
                throw CommandFailure.usage(
                    "\(fact), and so cannot be a care provider",
                    hint: "`cairn network kind` proposes another kind")
            }
            if kind.treatsPatients, !named.contains(id) {
                Output.error(
                    TerminalText.escaped("note: \(fact), and so stays a care provider") + "\n")
            }
        }
    }

    private static func tell(_ status: ContractsStatus, _ output: OutputOptions) {
        let names = Dictionary(status.roll.map { ($0.id, $0.name) }) { first, _ in first }
        guard output.json else {
            for (attribute, members) in status.authorities {
                let list = members.map { names[$0] ?? "\($0)" }.joined(separator: ", ")
                Output.line("\(attribute)  \(list)")
            }
            if status.authorities.isEmpty {
                Output.error("no authorities: a person's own member attests every attribute\n")
            }
            return
        }
        Output.report(
            list: status.authorities.map { attribute, members in
                JSONObject.report(["attribute": attribute, "members": members.map(\.description)])
            })
    }
}
