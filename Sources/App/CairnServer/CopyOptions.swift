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
}
