extension UnverifiedTransaction {
    /// The intent that this transaction proposes for approval, if any.
    package var proposed: Intent? {
        guard intent.contract == "approvals",
            let command = try? Wire.decode(
                WireApprovalsCommand.self, from: intent.command, what: "command",
                limitBytes: WireLimit.intentBytes),
            case .propose(let propose) = command.command
        else { return nil }
        return try? Intent(bytes: [UInt8](propose.intent))
    }
}
