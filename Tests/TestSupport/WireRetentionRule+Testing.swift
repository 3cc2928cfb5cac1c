package import LedgerCore

extension WireRetentionRule {
    /// Lets a patient's request erase records that were just written.
    package static var keepingNothing: WireRetentionRule {
        var rule = WireRetentionRule()
        rule.trigger = "change"
        return rule
    }
}
