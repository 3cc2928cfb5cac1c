import FeatureKit
import Logging
import NodeSupport
import Replication

/// Says in the log when the node's disk runs out of space, and when its clock and the ledger's time
/// are too far apart.
struct MachineStatusLogger {
    let logger: Logger
    private var space = SpaceLeft.enough
    private var isBehind = false
    private var lookAt = ContinuousClock.now

    /// A disk that is just at a bound would have something to say at each look.
    private static let pause = Duration.seconds(10)

    init(logger: Logger) { self.logger = logger }

    /// Looks at the node and says what is new.
    mutating func tell(_ node: CairnNode) {
        guard lookAt <= .now else { return }
        lookAt = .now + MachineStatusLogger.pause
        let left = node.spaceLeft
        if left != space { tell(left) }
        space = left
        let aheadMs = try? node.finality.aheadMs
        if let aheadMs, !isBehind {
            logger.error(
                "the newest block is dated ahead of this machine's clock: nothing is cosigned",
                metadata: [
                    "seconds": "\(aheadMs / 1_000)",
                    "hint": "compare this machine's clock with the ordering node's",
                ])
        }
        isBehind = aheadMs != nil
    }

    private func tell(_ left: SpaceLeft) {
        switch left {
        case .enough: logger.notice("there is enough space on the disk again")
        case .little:
            logger.warning(
                "little space is left on the node's disk",
                metadata: ["hint": "free some: writes are refused soon"])
        case .tooLittle:
            logger.error(
                "the node's disk is nearly full: writes are refused, reads go on",
                metadata: ["hint": "free space on this disk; the node goes on by itself"])
        }
    }
}
