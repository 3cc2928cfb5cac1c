import CairnKit
import CoreFoundation
import Glibc

/// Measures this process's CPU time and the size of its data directory.
final class ResourceMeter: Sendable {
    private let path: String
    private let state = Mutex(State())

    private struct State {
        var sampled = ContinuousClock.now
        var cpuTime = ResourceMeter.cpuTime
        var cpuPercent: UInt64 = 0
        var usedBytes: UInt64?
    }

    /// Between two walks of the directory, at least.
    private static let walkPause = Duration.seconds(30)
    /// Walking a large directory takes at most 1/`walkShare` of the time.
    private static let walkShare = 100
    /// The unit of `st_blocks`.
    private static let blockBytes: UInt64 = 512

    init(_ directory: DataDirectory) { path = directory.path }

    private static var cpuTime: Duration {
        var time = timespec()
        clock_gettime(CLOCK_PROCESS_CPUTIME_ID, &time)
        return .seconds(time.tv_sec) + .nanoseconds(time.tv_nsec)
    }

    /// Ends the period over which CPU use is averaged, and begins the next.
    func sampleCPU() {
        state.withLock { state in
            let now = ContinuousClock.now
            let cpuTime = ResourceMeter.cpuTime
            guard now > state.sampled else { return }
            let share = (cpuTime - state.cpuTime) / (now - state.sampled)
            state.cpuPercent = UInt64(clamping: Int((share * 100).rounded()))
            state.sampled = now
            state.cpuTime = cpuTime
        }
    }

    func status(height: UInt64, blocksBehind: UInt64, release: String) -> NodeStatus {
        let (cpuPercent, usedBytes) = state.withLock { ($0.cpuPercent, $0.usedBytes) }
        return NodeStatus(
            height: height, blocksBehind: blocksBehind, cpuPercent: cpuPercent,
            memoryBytes: ProcessMemory.residentBytes.map { UInt64(clamping: $0) },
            storageUsedBytes: usedBytes,
            storageFreeBytes: FileSystem.freeBytes(at: path).map {
                min($0, NodeStatus.numberMax)
            }, release: release)
    }

    /// Measures the directory until it is cancelled. It blocks on the disk.
    func measureStorage() async {
        while !Task.isCancelled {
            let start = ContinuousClock.now
            var root = stat()
            let bytes = stat(path, &root) == 0 ? ResourceMeter.size(path, on: root.st_dev) : nil
            state.withLock { $0.usedBytes = bytes }
            let rest = (ContinuousClock.now - start) * ResourceMeter.walkShare
            try? await Task.sleep(for: max(ResourceMeter.walkPause, rest))
        }
    }

    /// As `du -x` counts: allocated blocks, without following links or entering other disks.
    private static func size(_ path: String, on device: dev_t) -> UInt64 {
        guard let folder = opendir(path) else { return 0 }
        defer { closedir(folder) }
        var bytes: UInt64 = 0
        while !Task.isCancelled, let entry = readdir(folder) {
            let name = withUnsafeBytes(of: entry.pointee.d_name) { raw in
                String(decoding: raw.prefix { $0 != 0 }, as: UTF8.self)
            }
            var file = stat()
            guard name != ".", name != "..", lstat("\(path)/\(name)", &file) == 0,
                file.st_dev == device
            else { continue }
            bytes += UInt64(clamping: file.st_blocks) * blockBytes
            if file.st_mode & S_IFMT == S_IFDIR { bytes += size("\(path)/\(name)", on: device) }
        }
        return bytes
    }
}
