import Foundation

/// What a process has used so far, from proc(5); zero once it is gone.
enum ProcessUsage {
    /// Processor time, user and system.
    static func processorSeconds(_ id: Int) -> Double {
        // Behind the name, which may have spaces.
        let fields = text(id, "stat").split(separator: ")").last?.split(separator: " ") ?? []
        let ticks = fields.count > 12 ? fields[11...12].compactMap { Double($0) }.reduce(0, +) : 0
        return ticks / Double(sysconf(Int32(_SC_CLK_TCK)))
    }

    /// Resident memory now.
    static func residentKilobytes(_ id: Int) -> Int { number("VmRSS:", in: text(id, "status")) }

    /// Bytes sent to storage devices, in whole pages.
    static func writtenBytes(_ id: Int) -> Int { number("write_bytes:", in: text(id, "io")) }

    private static func text(_ id: Int, _ file: String) -> String {
        (try? String(contentsOfFile: "/proc/\(id)/\(file)", encoding: .utf8)) ?? ""
    }

    private static func number(_ name: String, in text: String) -> Int {
        let line = text.split(separator: "\n").first { $0.hasPrefix(name) }
        return line?.split(whereSeparator: \.isWhitespace).compactMap { Int($0) }.first ?? 0
    }
}
