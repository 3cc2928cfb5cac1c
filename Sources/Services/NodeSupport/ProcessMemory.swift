import Glibc

/// The memory that this process uses.
package enum ProcessMemory {
    /// Seven numbers on one line.
    private static let statmBytesMax = 256

    /// The resident set: the second number of /proc/self/statm, which counts pages.
    package static var residentBytes: Int? {
        guard let bytes = try? FileSystem.read("/proc/self/statm", limitBytes: statmBytesMax) else {
            return nil
        }
        let parts = String(decoding: bytes, as: UTF8.self).split(separator: " ")
        guard parts.count > 1, let pages = Int(parts[1]) else { return nil }
        return pages * sysconf(Int32(_SC_PAGESIZE))
    }
}
