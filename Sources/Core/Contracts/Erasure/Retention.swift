package import LedgerCore

/// How long a member keeps its records: rules by type and place, as data on the ledger.
package enum Retention {
    static let rulesMax = 256
    static let yearsMax: UInt32 = 200

    /// The rule for records that a member's schedule does not cover. Ten years is a common
    /// statutory minimum, and keeping too long can be put right.
    package static var standard: WireRetentionRule {
        var rule = WireRetentionRule()
        rule.trigger = Trigger.change.rawValue
        rule.years = 10
        return rule
    }

    /// From when the years of a rule count.
    package enum Trigger: String, Sendable, CaseIterable {
        /// The record's newest version.
        case change
        /// The patient's birth.
        case birth
        /// The patient's death; until then the record stays.
        case death
    }

    /// Replaces a member's schedule.
    static func set(
        _ rules: [WireRetentionRule], _ authority: Authority, _ state: inout StateOverlay
    ) throws {
        let names = rules.map { ($0.type, $0.jurisdiction) }
        guard rules.count <= rulesMax, rules.allSatisfy(isValid),
            zip(names, names.dropFirst()).allSatisfy({ $0 < $1 })
        else { throw Refusal(.malformed) }
        try authority.require(Erasure.officer, at: authority.member)
        var entry = WireRetentionState()
        entry.rules = rules
        state.set(.retention(of: authority.member), entry)
    }

    private static func isValid(_ rule: WireRetentionRule) -> Bool {
        (rule.type.isEmpty || Name.isValid(rule.type))
            && Directory.isJurisdiction(rule.jurisdiction)
            && Trigger(rawValue: rule.trigger) != nil && rule.years <= yearsMax
    }

    /// The most specific rule: a matching type takes precedence over a matching jurisdiction.
    ///
    /// - Parameter type: a FHIR type in lower case.
    package static func rule(
        for type: String, in jurisdiction: String, of schedule: WireRetentionState
    ) -> WireRetentionRule? {
        for type in [type, ""] {
            for place in [jurisdiction, ""] {
                let rule = schedule.rules.first { $0.type == type && $0.jurisdiction == place }
                if let rule { return rule }
            }
        }
        return nil
    }
}
