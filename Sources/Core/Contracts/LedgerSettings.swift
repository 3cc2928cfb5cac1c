package import LedgerCore
import SwiftProtobuf

extension Contracts.Name {
    package static let settings = Contracts.Name(rawValue: "settings")
}

/// One setting and its value. As a command it is a `google.protobuf.StringValue` of `name=value`.
package enum LedgerSetting: Hashable, Sendable {
    /// Whether a member's staff read only what their roles need. Its privacy officer decides.
    case leastPrivilege(Bool)
    /// The most that the budgets of one member's studies may add up to in a year, in thousandths
    /// of epsilon. The members vote.
    case yearlyResearchBudget(UInt64)

    /// Ten studies with the default budget.
    package static let yearlyResearchBudgetDefault: UInt64 = 10_000
    /// As much as one study may have.
    package static let yearlyResearchBudgetMax: UInt64 = 1_000_000_000

    fileprivate static let leastPrivilegeName = "least-privilege"
    fileprivate static let budgetName = "yearly-research-budget"

    fileprivate var name: String {
        if case .leastPrivilege = self { Self.leastPrivilegeName } else { Self.budgetName }
    }

    fileprivate var value: String {
        switch self {
        case .leastPrivilege(let isOn): "\(isOn)"
        case .yearlyResearchBudget(let budget): "\(budget)"
        }
    }

    /// The command as it stands in an intent.
    package var bytes: [UInt8] { Wire.encode(Google_Protobuf_StringValue("\(name)=\(value)")) }

    /// Reads a command; `nil` unless it is the one encoding of a valid setting.
    fileprivate init?(command: [UInt8]) throws {
        let text: Google_Protobuf_StringValue = try Contracts.command(command)
        let value = String(decoding: text.value.utf8.drop { $0 != 0x3d }.dropFirst(), as: UTF8.self)
        if let isOn = Bool(value) {
            self = .leastPrivilege(isOn)
        } else if let budget = UInt64(value), budget <= Self.yearlyResearchBudgetMax {
            self = .yearlyResearchBudget(budget)
        } else {
            return nil
        }
        guard bytes == command else { return nil }
    }
}

/// Settings of a member or of the network that can change after the founding.
package enum LedgerSettings: LedgerContract {
    package static let name = Contracts.Name.settings

    package static func apply(
        _ transaction: UnverifiedTransaction, _ authority: Authority, _ context: BlockContext,
        state: inout StateOverlay
    ) throws {
        if let name = try MemberName(command: transaction.intent.command) {
            return try name.apply(authority, &state)
        }
        guard let setting = try LedgerSetting(command: transaction.intent.command) else {
            throw Refusal(.malformed)
        }
        switch setting {
        case .leastPrivilege:
            try authority.require(.role(.privacyOfficer), at: authority.member)
            state.set(text: setting.value, at: .setting(setting.name, of: authority.member))
        case .yearlyResearchBudget:
            try authority.require(.role(.administrator), at: authority.member)
            try vote(for: setting, by: authority.member, context.timeMs, &state)
        }
    }

    /// A value holds once more than half of the members have voted for it within 31 days. A
    /// member's vote replaces its earlier one.
    private static func vote(
        for setting: LedgerSetting, by member: Identifier, _ nowMs: UInt64,
        _ state: inout StateOverlay
    ) throws {
        guard let roll = try state.value(.roll, as: WireMembersRoll.self) else {
            throw Refusal(.policyNotMet)
        }
        state.set(text: "\(setting.value) \(nowMs)", at: .vote(on: setting.name, of: member))
        let keys = roll.members.compactMap { Identifier($0) }.map {
            StateKey.vote(on: setting.name, of: $0)
        }
        let agreeing = try keys.filter { key in
            let words = try state.text(at: key)?.split(separator: " ") ?? []
            guard words.count == 2, let atMs = UInt64(words[1]) else { return false }
            return words[0] == setting.value && atMs + Approvals.windowMaxMs >= nowMs
        }
        guard agreeing.count > keys.count / 2 else { return }
        state.set(text: setting.value, at: .setting(setting.name, of: nil))
        for key in agreeing { state.remove(key) }
    }
}

extension StateKey {
    /// A member's setting, or with `nil` the network's.
    fileprivate static func setting(_ name: String, of member: Identifier?) -> StateKey {
        let scope = member.map { [UInt8(ascii: "m")] + $0.bytes } ?? [UInt8(ascii: "g")]
        return StateKey(contract: .settings, scope + Array(name.utf8))
    }

    fileprivate static func vote(on name: String, of member: Identifier) -> StateKey {
        StateKey(contract: .settings, [UInt8(ascii: "v")] + member.bytes + Array(name.utf8))
    }
}

extension StateOverlay {
    /// Whether a member's staff read only what their roles need. Until its privacy officer
    /// decides, they do in networks that were founded with this contract.
    package func hasLeastPrivilege(_ member: Identifier, in genesis: Genesis) throws -> Bool {
        try text(at: .setting(LedgerSetting.leastPrivilegeName, of: member)).flatMap { Bool($0) }
            ?? genesis.body.contracts.contains { $0.contract == LedgerSettings.name.rawValue }
    }

    /// The network's `LedgerSetting.yearlyResearchBudget`.
    package func yearlyResearchBudget() throws -> UInt64 {
        try text(at: .setting(LedgerSetting.budgetName, of: nil)).flatMap { UInt64($0) }
            ?? LedgerSetting.yearlyResearchBudgetDefault
    }

    fileprivate func text(at key: StateKey) throws -> String? {
        try value(key, as: Google_Protobuf_StringValue.self)?.value
    }

    fileprivate mutating func set(text: String, at key: StateKey) {
        set(key, Google_Protobuf_StringValue(text))
    }
}
