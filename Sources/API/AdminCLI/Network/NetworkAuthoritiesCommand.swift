import ArgumentParser
import CLIKit
import CairnClient
import FHIR
import LedgerCore

/// `cairn network authorities`
struct NetworkAuthoritiesCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "authorities",
        abstract: "List, or say, which members vouch for an attribute of people.",
        discussion: """
            An administrator of any of them then gives it with `cairn person grant`, to people of \
            every member. What others said of it counts no more. For all other attributes a \
            person's own member vouches.


            """
                + CommandStatus.discussion(
                    examples: """
                          cairn network authorities
                          cairn network authorities specialty 'Medical Board' Hospital
                          cairn network authorities specialty --none
                        """))

    @Argument(help: "The attribute's name, for example specialty. (default: list all)")
    var attribute: String?

    @Argument(help: "The members that vouch for it from now on, by name or id.")
    var members: [String] = []

    @Flag(help: "No authorities any more: a person's own member vouches for it.")
    var none = false

    @OptionGroup package var acting: Acting

    init() {}

    func validate() throws {
        guard let attribute else {
            guard !none, acting.out == nil, acting.policy == nil else {
                throw ValidationError("--none, --out and --policy go with an attribute")
            }
            return
        }
        guard Name.isValid(attribute) else {
            throw ValidationError(
                "an attribute's name has lower-case letters, digits and hyphens, without a value")
        }
        guard members.isEmpty == none else {
            throw ValidationError("name the members that vouch for \(attribute), or say --none")
        }
    }

    func run() async throws {
        let (attribute, members, acting) = (attribute, members, acting)
        try await acting.server.withClient { client, wallet in
            let channel = acting.channel.channel
            let status = try await client.contracts(channel: channel)
            guard let attribute else { return Self.tell(status, acting.output) }
            var ids = Set<Identifier>()
            for member in members {
                ids.insert(try await MemberLookup.find(member, client, channel).id)
            }
            let command = PeopleCommand.nameAuthorities(
                attribute: attribute, members: ids.sorted())
            try await acting.act(
                command.bytes, of: ("people", command.version), status, client, wallet)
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
                Output.error("for every attribute a person's own member vouches\n")
            }
            return
        }
        var writer = JSONWriter()
        writer.beginArray()
        for (attribute, members) in status.authorities {
            writer.beginObject()
            writer.member("attribute", attribute)
            writer.key("members")
            writer.beginArray()
            for member in members { writer.string("\(member)") }
            writer.endArray()
            writer.endObject()
        }
        writer.endArray()
        Output.json(writer.bytes)
    }
}
