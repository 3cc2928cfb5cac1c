import Foundation
import GRDB
import Synchronization

extension Index {
    /// A log below this size is not worth a checkpoint.
    private static let smallLogBytes = 4 << 20

    /// Folds a large write-ahead log into the database and gives its space back, unless versions
    /// were applied since the last call: under load SQLite reuses the file. Blocking.
    package func truncateIdleLog() throws {
        guard !hasNewVersions.exchange(false, ordering: .relaxed), let writer, let directory else {
            return
        }
        let log = try FileManager.default.attributesOfItem(
            atPath: "\(directory)/\(Index.fileName)-wal")
        guard log[.size] as? Int ?? 0 > Index.smallLogBytes else { return }
        _ = try writer.writeWithoutTransaction { try $0.checkpoint(.truncate) }
    }
}
