import CivilTime
package import Contracts
package import LedgerCore
import SwiftProtobuf

/// Private channels (docs/design/channels.md). On main it keeps their members and anchors;
/// on a channel it follows main.
package enum ChannelRules: LedgerContract {
    package static let name = Contracts.Name.channels
    package static let admitsNodes = true

    /// The most members whose largest possible certificates and keys fit into the single founding
    /// entry.
    package static let membersMax = 32
    /// From a second, for trials, to 31 days.
    package static let challengesMs = 1_000...Duration.days(31).ms
    private static let urlBytesMax = 512

    /// Whether a channel can have this name.
    package static func isName(_ text: String) -> Bool {
        Name.isValid(text) && text != Execution.main
    }

    package static func requiredRole(for command: [UInt8]) -> String? {
        "this requires the administrator role at a member of the channel"
    }

    package static func hint(for reason: RefusalReason) -> String? {
        guard [.unknownChannel, .channelClosed, .termsDiffer].contains(reason) else { return nil }
        return "`cairn channel list` shows each channel's status, members and challenge period"
    }

    package static func apply(
        _ transaction: UnverifiedTransaction, _ authority: Authority, _ context: BlockContext,
        state: inout StateOverlay
    ) throws {
        let wire: WireChannelsCommand = try Contracts.command(transaction.intent.command)
        guard let command = wire.command, isName(wire.channel) else { throw Refusal(.malformed) }
        try authorise(command, about: wire.channel, authority, context)
        let agreement = Agreement(name: wire.channel, authority: authority, context: context)
        switch command {
        case .create(let terms): try agreement.create(terms, &state)
        case .addMember(let field):
            guard let member = Identifier(field) else { throw Refusal(.malformed) }
            try agreement.add(member, &state)
        case .close(let isMeant):
            guard isMeant else { throw Refusal(.malformed) }
            try agreement.close(&state)
        case .announce(let news):
            try announce(news, founded(wire.channel, authority, state), authority, &state)
        case .anchor(let anchor):
            try Anchors.add(anchor, of: founded(wire.channel, authority, state), context, &state)
        case .mirror(let proof): try LightClient.mirror([UInt8](proof), context, &state)
        case .trust(let set): try LightClient.vote(for: set, by: authority.member, &state)
        }
    }

    private static func authorise(
        _ command: WireChannelsCommand.OneOf_Command, about channel: String, _ authority: Authority,
        _ context: BlockContext
    ) throws {
        let (ledger, isByNode) =
            switch command {
            case .create, .addMember, .close: (Execution.main, false)
            case .announce, .anchor: (Execution.main, true)
            case .mirror, .trust: (channel, true)
            }
        guard context.channel == ledger else { throw Refusal(.wrongChannel) }
        guard isByNode else {
            return try authority.require(.role(.administrator), at: authority.member)
        }
        guard authority.author == authority.node else { throw Refusal(.policyNotMet) }
    }

    /// A founded channel of the author's member.
    private static func founded(
        _ name: String, _ authority: Authority, _ state: StateOverlay
    ) throws -> WireChannelState {
        guard let channel = try state.channel(name), channel.isFounded else {
            throw Refusal(.unknownChannel)
        }
        guard channel.memberIDs.contains(authority.member) else { throw Refusal(.policyNotMet) }
        return channel
    }

    private static func announce(
        _ news: WireAnnounceChannel, _ channel: WireChannelState, _ authority: Authority,
        _ state: inout StateOverlay
    ) throws {
        guard news.url.utf8.count <= urlBytesMax,
            news.url.utf8.allSatisfy({ $0 > 0x20 && $0 < 0x7f }),
            news.keyDigest.isEmpty || Digest(news.keyDigest) != nil
        else { throw Refusal(.malformed) }
        guard let id = Identifier(channel.orderer),
            let orderer = try state.value(.node(id), as: WireNodeState.self),
            Identifier(orderer.description_p.member) == authority.member
        else { throw Refusal(.policyNotMet) }
        guard channel.keyDigest.isEmpty || channel.keyDigest == news.keyDigest else {
            throw Refusal(.alreadyExists)
        }
        var channel = channel
        channel.url = news.url
        channel.keyDigest = news.keyDigest
        state.set(.channel(channel.name), channel)
    }
}
