import CairnKit

extension VoteHandler {
    /// What a proposed intent affects, if it removes a member.
    func removalEffects(of intent: Intent) throws -> [String] {
        guard intent.contract == "members",
            let command: WireMembersCommand = try? Contracts.command(intent.command),
            case .strike(let strike) = command.command, let member = Identifier(strike.member)
        else { return [] }
        return try node.effects(ofRemoving: member)
    }
}

extension HTML {
    mutating func removalEffects(_ effects: [String]) {
        guard !effects.isEmpty else { return }
        element("ul", [("aria-label", "What the removal affects")]) { html in
            for effect in effects { html.element("li", effect) }
        }
    }
}
