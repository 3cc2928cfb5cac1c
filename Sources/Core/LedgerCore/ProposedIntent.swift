extension UnverifiedTransaction {
    /// The intent that this transaction proposes for approval, if any.
    package var proposed: Intent? {
        guard intent.contract == "approvals",
            let command = WireApprovalsCommand(command: intent.command),
            case .propose(let propose) = command.command
        else { return nil }
        return try? Intent(bytes: [UInt8](propose.intent))
    }
}
