import LedgerCore
import SwiftProtobuf

/// The `settings` command `name=TEXT`, by which a network's only member changes its name.
///
/// Once there are others, who know the member by that name, it is fixed.
package struct MemberName: Equatable, Sendable {
    private static let prefix = "name="

    private let text: String

    /// `nil` if the name is empty, is too long or has control characters.
    package init?(_ text: String) {
        guard (1...Directory.memberNameBytesMax).contains(text.utf8.count),
            text.utf8.allSatisfy({ $0 >= 0x20 && $0 != 0x7f })
        else { return nil }
        self.text = text
    }

    init?(command: [UInt8]) throws {
        let setting: Google_Protobuf_StringValue = try Contracts.command(command)
        let name = setting.value.utf8.dropFirst(Self.prefix.utf8.count)
        self.init(String(decoding: name, as: UTF8.self))
        guard bytes == command else { return nil }
    }

    /// The command as it stands in an intent.
    package var bytes: [UInt8] { Wire.encode(Google_Protobuf_StringValue(Self.prefix + text)) }

    /// Whether the ledger would accept a new name now.
    package static func canChange(_ state: StateOverlay) throws -> Bool {
        try ContractVersions.isActive(LedgerSettings.name.rawValue, 1, state)
            && state.value(.roll, as: WireMembersRoll.self)?.members.count == 1
    }

    func apply(_ authority: Authority, _ state: inout StateOverlay) throws {
        try authority.require(.role(.administrator), at: authority.member)
        guard try Self.canChange(state),
            var member = try state.value(.member(authority.member), as: WireMemberState.self)
        else { throw Refusal(.policyNotMet) }
        member.description_p.name = text
        state.set(.member(authority.member), member)
    }
}
