/// `sud` means alcohol and opioids as well, wherever something is permitted or forbidden.
extension Choice<Sensitivity> {
    /// With `sud`, its parts, too.
    private var withParts: Choice {
        guard contains(.sud) else { return self }
        return Choice(bits: bits | Sensitivity.ethud.bit | Sensitivity.opioidud.bit)
    }

    /// Whether who may see `permitted` may see data of all these classes. Who may know of alcohol
    /// may not know of `sud`, which may be something else.
    package func isPermitted(by permitted: Choice) -> Bool { isCovered(by: permitted.withParts) }

    /// Whether who may not see `forbidden` may not see data of any of these classes. Who may not
    /// know of alcohol may not know of `sud` either, which may be just that.
    package func isForbidden(by forbidden: Choice) -> Bool { withParts.meets(forbidden.withParts) }
}
