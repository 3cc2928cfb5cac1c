import Glibc

/// Functions of glibc that Swift's module leaves out.
enum GNUExtensions {
    static let memfdCreate: (@convention(c) (UnsafePointer<CChar>, UInt32) -> Int32)? =
        find("memfd_create")
    static let addCloseFrom: (@convention(c) (UnsafeMutableRawPointer, Int32) -> Int32)? =
        find("posix_spawn_file_actions_addclosefrom_np")

    private static func find<Function>(_ name: String) -> Function? {
        dlsym(nil, name).map { unsafeBitCast($0, to: Function.self) }
    }
}

/// An anonymous file in memory.
final class MemoryFile {
    let descriptor: Int32

    init() throws {
        let closeOnExec: UInt32 = 1
        guard let created = GNUExtensions.memfdCreate?("cairn", closeOnExec), created >= 0 else {
            throw ChildProcess.Failure.crashed
        }
        descriptor = created
    }

    deinit { close(descriptor) }

    /// Leaves the file's position at its start.
    func fill(with bytes: [UInt8]) throws {
        var done = 0
        while done < bytes.count {
            let count = bytes[done...].withUnsafeBytes {
                pwrite(descriptor, $0.baseAddress, $0.count, done)
            }
            guard count > 0 else { throw ChildProcess.Failure.crashed }
            done += count
        }
    }

    func bytes(atMost limit: Int) -> [UInt8] {
        let size = min(max(lseek(descriptor, 0, SEEK_END), 0), limit)
        return [UInt8](unsafeUninitializedCapacity: size) { buffer, done in
            while let start = buffer.baseAddress, done < size {
                let count = pread(descriptor, start + done, size - done, done)
                guard count > 0 else { break }
                done += count
            }
        }
    }
}
