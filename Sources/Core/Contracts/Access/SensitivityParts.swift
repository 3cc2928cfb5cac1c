/// `sud` means alcohol and opioids as well, wherever something is permitted or forbidden.
extension Choice<Sensitivity> {
    /// Adds `ethud` and `opioidud` if the set contains `sud`.
    private var withParts: Choice {
        guard contains(.sud) else { return self }
        return Choice(bits: bits | Sensitivity.ethud.bit | Sensitivity.opioidud.bit)
    }

    /// Whether `permitted` covers all these classes. Permission for alcohol does not cover `sud`,
    /// which may be another substance.
    package func isPermitted(by permitted: Choice) -> Bool { isCovered(by: permitted.withParts) }

    /// Whether `forbidden` matches any of these classes. Forbidding alcohol also forbids `sud`,
    /// which may be alcohol.
    package func isForbidden(by forbidden: Choice) -> Bool { withParts.meets(forbidden.withParts) }
}
