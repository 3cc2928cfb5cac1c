import CairnKit

/// Logs when the node's disk runs out of space, and when its clock and the ledger's time
/// are too far apart.
struct MachineStatusLogger {
    let logger: Logger
    var space = SpaceLeft.enough
    var isBehind = false
    var lookAt = ContinuousClock.now

    /// The pause between checks. Free space that hovers at a threshold would otherwise be logged at
    /// each one.
    private static let pause = Duration.seconds(10)

    mutating func logChanges(_ node: CairnNode) throws {
        guard lookAt <= .now else { return }
        lookAt = .now + MachineStatusLogger.pause
        let left = node.spaceLeft
        if left != space { log(left) }
        space = left
        let aheadMs = try node.finality.aheadMs
        if let aheadMs, !isBehind {
            logger.error(
                "the newest block is dated ahead of this machine's clock: cosigning is paused",
                metadata: [
                    "seconds": "\(aheadMs / 1_000)",
                    "hint": "compare this machine's clock with the ordering node's",
                ])
        }
        isBehind = aheadMs != nil
    }

    private func log(_ left: SpaceLeft) {
        switch left {
        case .enough: logger.notice("disk space is sufficient again")
        case .little:
            logger.warning(
                "the node's disk is low on space",
                metadata: ["hint": "free space, or writes will soon be refused"])
        case .tooLittle:
            logger.error(
                "the node's disk is nearly full: writes are refused, reads continue",
                metadata: ["hint": "free space on this disk; the node resumes automatically"])
        }
    }
}
