import Glibc
import NodeSupport
import Synchronization

/// Space on a disk that belongs to receipts of reads: a file of blocks that are really taken, given
/// back a piece at a time once the disk is full.
final class AccessReserve: Sendable {
    private let folder: String
    private let path: String
    /// What the file takes.
    private let heldBytes: Mutex<Int>
    private let fullBytes: Int
    /// Whether something was given back, and not taken again.
    var isOpened: Bool { opened.withLock { $0 } }
    private let opened: Mutex<Bool>

    /// Some 50,000 receipts: hours of a hospital's reads, in which somebody comes to free space.
    static let houseBytes = 16 << 20
    /// Some 10,000, of those alone who broke the glass.
    static let emergencyBytes = 4 << 20
    private static let pieceBytes = 1 << 20
    /// It is taken from a disk that has so many times as much.
    private static let plenty: UInt64 = 4

    /// - Parameters:
    ///   - folder: nothing is taken before it is there.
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

    /// Takes what it lacks, where the disk has plenty.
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
