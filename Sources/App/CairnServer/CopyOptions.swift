import Backup
import CairnKit

/// Options of `cairn serve` for what a node cannot tell about its data directory.
struct CopyOptions: ParsableArguments {
    @Flag(help: "Once: DIR was copied here after the node's last stop, so it lacks nothing.")
    var moved = false
    @Flag(help: "Once: DIR is an older snapshot, so start as after a restore.")
    var rolledBack = false

    func validate() throws {
        guard !moved || !rolledBack else {
            throw ValidationError("--moved cannot be used with --rolled-back")
        }
    }

    /// Makes a copy start as a restored node. Call it before the node opens.
    func examine(_ directory: DataDirectory) throws -> FolderPlace.Finding {
        guard FileSystem.exists(directory.genesis) else { return .original }
        guard !moved else { return .mayBeOlder }
        return try CommandFailure.telling {
            let finding = try rolledBack ? .copy : FolderPlace.examine(directory)
            if finding == .copy {
                try FolderPlace.markAsRestored(directory, features: Installation.current)
            }
            return finding
        }
    }

    /// Tells the operator what follows from a copy.
    func explain(_ finding: FolderPlace.Finding, at node: CairnNode, _ logger: Logger) {
        let review = "an administrator ends the review at /lost-records in the console"
        if finding == .copy {
            logger.warning(
                """
                this data directory is a copy or an older state, so the node starts as after a \
                restore: charts may warn of missing records until \(review)
                """,
                metadata: [
                    "hint": "a copy that lacks nothing avoids this with --moved at its first start"
                ])
        } else if moved, node.services[LostRecords.self].hasUnreviewedLoss {
            logger.warning("--moved counts only at a copy's first start; \(review)")
        }
        if moved || finding == .copy && !rolledBack {
            logger.warning("the original must stay stopped: two running copies fork the ledger")
        }
    }
}
