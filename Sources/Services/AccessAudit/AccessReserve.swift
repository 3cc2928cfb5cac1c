import Glibc
import NodeSupport
import Synchronization

/// Disk space reserved for audit events: a preallocated file, released piece by piece once the disk
/// is full.
final class AccessReserve: Sendable {
    private let folder: String
    private let path: String
    /// The file's current size.
    private let heldBytes: Mutex<Int>
    private let fullBytes: Int
    /// Whether space was released and not yet reclaimed.
    var isOpened: Bool { opened.withLock { $0 } }
    private let opened: Mutex<Bool>

    /// About 50,000 events: hours of a hospital's reads, enough time to free space.
    static let houseBytes = 16 << 20
    /// About 10,000 events, for break-glass reads only.
    static let emergencyBytes = 4 << 20
    private static let pieceBytes = 1 << 20
    /// The reserve is filled only if free space exceeds this multiple of it.
    private static let plenty: UInt64 = 4

    /// - Parameters:
    ///   - folder: nothing is reserved until it exists.
    ///   - name: of the file.
    init(in folder: String, name: String = "reserve", fullBytes: Int = AccessReserve.houseBytes) {
        self.folder = folder
        self.fullBytes = fullBytes
        path = "\(folder)/\(name)"
        var status = stat()
        let held = stat(path, &status) == 0 ? Int(status.st_size) : 0
        heldBytes = Mutex(held)
        opened = Mutex(held > 0 && held < fullBytes)
    }

    /// Refills the reserve if the disk has plenty of space.
    func fill() {
        heldBytes.withLock { held in
            guard held < fullBytes, let free = FileSystem.freeBytes(at: folder),
                free > UInt64(fullBytes) * AccessReserve.plenty
            else { return }
            let file = open(path, O_RDWR | O_CREAT | O_CLOEXEC, 0o600)
            guard file >= 0 else { return }
            defer { close(file) }
            if posix_fallocate(file, 0, off_t(fullBytes)) == 0 {
                held = fullBytes
                opened.withLock { $0 = false }
            } else {
                ftruncate(file, off_t(held))
            }
        }
    }

    /// Gives a piece back to the disk; `false` where there is none left.
    func giveBack() -> Bool {
        heldBytes.withLock { held in
            guard held > 0 else { return false }
            held = max(0, held - AccessReserve.pieceBytes)
            opened.withLock { $0 = true }
            return truncate(path, off_t(held)) == 0
        }
    }
}
