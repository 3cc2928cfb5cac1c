import CivilTime
package import LedgerCore
import SwiftProtobuf

/// The commands of the `channels` contract, encoded for an intent.
package enum ChannelCommand {
    /// Long enough for a member to repair its node and answer an exit.
    package static let challengeMsDefault = Duration.days(1).ms

    /// Proposes a channel, or agrees to it. The members include the author's.
    package static func create(
        _ name: String, members: [Identifier], challengeMs: UInt64 = challengeMsDefault
    ) -> [UInt8] {
        var terms = WireChannelTerms()
        terms.members = Set(members).sorted().map { $0.bytes.field }
        terms.challengeMs = challengeMs
        return bytes(name, .create(terms))
    }

    /// Agrees to one more member.
    package static func add(_ name: String, member: Identifier) -> [UInt8] {
        bytes(name, .addMember(member.bytes.field))
    }

    /// Agrees to close a channel, or declines one that is only proposed.
    package static func close(_ name: String) -> [UInt8] { bytes(name, .close(true)) }

    /// Tells the members where the ordering node is, and by what to recognise the channel's secret.
    package static func announce(_ name: String, url: String, keyDigest: Digest?) -> [UInt8] {
        var announce = WireAnnounceChannel()
        announce.url = url
        announce.keyDigest = (keyDigest?.bytes ?? []).field
        return bytes(name, .announce(announce))
    }

    /// Any command about a channel.
    package static func bytes(_ name: String, _ command: WireChannelsCommand.OneOf_Command)
        -> [UInt8]
    {
        var wire = WireChannelsCommand()
        wire.channel = name
        wire.command = command
        return Wire.encode(wire)
    }
}
