import CairnKit
import Foundation
import Glibc

/// What a figure was measured on.
enum Machine {
    /// Processor, cores, memory and kernel, on one line.
    static let description: String = {
        let processor =
            value(after: "model name", in: "/proc/cpuinfo") ?? "unknown processor"
        let memory = value(after: "MemTotal", in: "/proc/meminfo") ?? "unknown memory"
        var system = utsname()
        uname(&system)
        let release = withUnsafeBytes(of: system.release) {
            String(decoding: $0.prefix { $0 != 0 }, as: UTF8.self)
        }
        return "\(processor), \(cores) cores, \(memory), Linux \(release)"
            + (Installation.isQuickBuild ? ", quick build" : "")
    }()

    /// Processor time that this process has used.
    static var processorSeconds: Double {
        var time = timespec()
        clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &time)
        return Double(time.tv_sec) + Double(time.tv_nsec) / 1e9
    }

    static var cores: Int { ProcessInfo.processInfo.activeProcessorCount }

    private static func value(after key: String, in path: String) -> String? {
        guard let text = try? String(contentsOfFile: path, encoding: .utf8),
            let line = text.split(separator: "\n").first(where: { $0.hasPrefix(key) }),
            let colon = line.firstIndex(of: ":")
        else { return nil }
        return line[line.index(after: colon)...].trimmingCharacters(in: .whitespaces)
    }

    /// How long it takes to read a page of 4 KiB from anywhere in a file that the system
    /// does not have in memory.
    static func pageReads(file: String, count: Int = 300) -> Latencies {
        var latencies = Latencies()
        let descriptor = open(file, O_RDONLY)
        guard descriptor >= 0 else { return latencies }
        defer { close(descriptor) }
        posix_fadvise(descriptor, 0, 0, POSIX_FADV_DONTNEED)
        posix_fadvise(descriptor, 0, 0, POSIX_FADV_RANDOM)
        let page = 4_096
        var bytes = [UInt8](repeating: 0, count: page)
        let pages = Int(lseek(descriptor, 0, SEEK_END)) / page
        guard pages > 0 else { return latencies }
        let clock = ContinuousClock()
        for _ in 0..<count {
            let start = clock.now
            let place = Int.random(in: 0..<pages) * page
            guard pread(descriptor, &bytes, page, place) == page else { continue }
            latencies.add(clock.now - start)
        }
        return latencies
    }

    /// Has the system keep a file in memory, where there is room.
    static func readThrough(file: String) {
        let descriptor = open(file, O_RDONLY)
        guard descriptor >= 0 else { return }
        defer { close(descriptor) }
        var bytes = [UInt8](repeating: 0, count: 1 << 20)
        while read(descriptor, &bytes, bytes.count) > 0 {}
    }

    /// How long it takes to append `bytes` and fsync them, alone, in `folder`.
    static func fsync(folder: String, bytes: Int, count: Int = 300) -> Latencies {
        var latencies = Latencies()
        let descriptor = open(folder + "/fsync", O_WRONLY | O_CREAT | O_TRUNC, 0o600)
        guard descriptor >= 0 else { return latencies }
        defer { close(descriptor) }
        let block = [UInt8](repeating: 0x5a, count: bytes)
        let clock = ContinuousClock()
        for _ in 0..<count {
            let start = clock.now
            _ = write(descriptor, block, block.count)
            fdatasync(descriptor)
            latencies.add(clock.now - start)
        }
        return latencies
    }
}

/// A temporary folder of one measurement.
struct BenchFolder: Sendable {
    let path: String

    init() throws {
        path = NSTemporaryDirectory() + "/cairn-bench-" + UUID().uuidString
        try FileManager.default.createDirectory(
            atPath: path, withIntermediateDirectories: true,
            attributes: [.posixPermissions: 0o700])
    }

    /// 99th percentile in ms of appending `bytes` here and fsyncing them, alone.
    func fsyncP99(bytes: Int = 256 << 10) -> Double {
        Machine.fsync(folder: path, bytes: bytes).percentile(0.99)
    }

    func remove() { try? FileManager.default.removeItem(atPath: path) }

    /// Removes the files in a folder and in the folders below it, which stay.
    static func removeFiles(below path: String) {
        let files = FileManager.default.enumerator(atPath: path)
        while let name = files?.nextObject() as? String {
            if files?.fileAttributes?[.type] as? FileAttributeType == .typeRegular {
                unlink(path + "/" + name)
            }
        }
    }
}
