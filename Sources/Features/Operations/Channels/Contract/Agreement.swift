import Contracts
import LedgerCore
import SwiftProtobuf

/// One member's agreement to found, extend or close a channel. Each of these needs all members.
struct Agreement {
    let name: String
    let authority: Authority
    let context: BlockContext

    func create(_ terms: WireChannelTerms, _ state: inout StateOverlay) throws {
        let members = terms.members.compactMap { Identifier($0) }
        guard members.count == terms.members.count, members.count <= ChannelRules.membersMax,
            zip(members, members.dropFirst()).allSatisfy({ $0 < $1 }),
            ChannelRules.challengesMs.contains(terms.challengeMs)
        else { throw Refusal(.malformed) }
        guard members.contains(authority.member) else { throw Refusal(.policyNotMet) }
        guard try members.allSatisfy(state.takesPart) else { throw Refusal(.unknownSubject) }
        var channel = try state.channel(name) ?? WireChannelState()
        guard !channel.isFounded else { throw Refusal(.alreadyExists) }
        if channel.agreements(atMs: context.timeMs).isEmpty {
            channel.name = name
            channel.members = terms.members
            channel.challengeMs = terms.challengeMs
        }
        guard channel.members == terms.members, channel.challengeMs == terms.challengeMs else {
            throw Refusal(.termsDiffer)
        }
        guard note(in: &channel, adding: nil, needing: members) else {
            return state.set(.channel(name), channel)
        }
        let nodes = channel.agreements.compactMap { Identifier($0.node) }
        channel.orderer = channel.agreements[0].node
        channel.agreements = []
        channel.foundedMs = context.timeMs
        state.set(.channel(name), channel)
        try Founding.record(channel, nodes: nodes, context, &state)
    }

    func add(_ member: Identifier, _ state: inout StateOverlay) throws {
        guard var channel = try state.channel(name), channel.isFounded else {
            throw Refusal(.unknownChannel)
        }
        guard !channel.isClosed else { throw Refusal(.channelClosed) }
        guard try state.takesPart(member) else { throw Refusal(.unknownSubject) }
        guard !channel.memberIDs.contains(member) else { throw Refusal(.alreadyExists) }
        let members = try state.members(of: channel)
        guard members.count < ChannelRules.membersMax else { throw Refusal(.malformed) }
        let isInvited = channel.agreements(atMs: context.timeMs).contains {
            Identifier($0.adds) == member && Identifier($0.member).map(members.contains) == true
        }
        guard members.contains(authority.member) || authority.member == member && isInvited else {
            throw Refusal(.policyNotMet)
        }
        if note(in: &channel, adding: member, needing: members + [member]) {
            channel.members = (channel.memberIDs + [member]).sorted().map { $0.bytes.field }
            channel.agreements = []
        }
        state.set(.channel(name), channel)
    }

    func close(_ state: inout StateOverlay) throws {
        guard var channel = try state.channel(name) else { throw Refusal(.unknownChannel) }
        guard channel.memberIDs.contains(authority.member) else { throw Refusal(.policyNotMet) }
        guard !channel.isClosed else { throw Refusal(.channelClosed) }
        guard channel.isFounded else { return state.remove(.channel(name)) }
        let members = try state.members(of: channel)
        if note(in: &channel, adding: nil, needing: members) {
            channel.agreements = []
            channel.closedMs = context.timeMs
        }
        state.set(.channel(name), channel)
    }

    /// Records this agreement in place of the member's earlier one.
    ///
    /// - Returns: whether all of `members` now agree to the same.
    private func note(
        in channel: inout WireChannelState, adding added: Identifier?, needing members: [Identifier]
    ) -> Bool {
        var own = WireChannelAgreement()
        own.member = authority.member.bytes.field
        own.node = authority.node.bytes.field
        own.adds = (added?.bytes ?? []).field
        own.timeMs = context.timeMs
        var all = channel.agreements(atMs: context.timeMs)
        if let index = all.firstIndex(where: { $0.member == own.member }) {
            all[index] = own
        } else {
            all.append(own)
        }
        channel.agreements = all
        return members.allSatisfy { member in
            all.contains { Identifier($0.member) == member && $0.adds == own.adds }
        }
    }
}
