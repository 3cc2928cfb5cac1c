import LedgerCore
package import NodeSupport

/// `DIR/peer/checkpoint`: the newest final checkpoint with its cosignatures, so that a node can
/// prove its records after a restart although no peer is reachable.
package struct CheckpointFile: Sendable {
    private let path: String
    private let finality: Finality

    /// A crash loses the cosignatures of at most so long; peers sign again.
    private static let pause = Duration.seconds(1)

    package init(_ directory: DataDirectory, _ finality: Finality) {
        path = directory.peer + "/checkpoint"
        self.finality = finality
    }

    /// Loads the valid signatures. A missing or damaged file gives none.
    package func load() {
        guard let bytes = try? FileSystem.read(path, limitBytes: Checkpoint.noteBytesMax) else {
            return
        }
        try? finality.add(Checkpoint(note: String(decoding: bytes, as: UTF8.self)))
    }

    /// Writes each newer one, until it is cancelled, and once more then.
    package func run() async {
        var saved = finality.newestFinal?.size ?? 0
        while !Task.isCancelled {
            try? await finality.finals.wait(above: saved)
            try? await Task.sleep(for: CheckpointFile.pause)
            guard let final = finality.newestFinal, final.size != saved else { continue }
            do {
                // A lone member can sign again by itself, so nothing needs saving.
                if final.signatures.count(where: { $0.name != final.origin }) > 1 {
                    try FileSystem.writePrivate(Array(final.note.utf8), to: path)
                }
                saved = final.size
            } catch { FailureLog.note("saving the final checkpoint", error) }
        }
    }
}
