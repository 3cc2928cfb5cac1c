import Foundation

/// The source files of this checkout, for tests of lists that any target may extend.
package enum SourceTree {
    /// The folder that holds `Package.swift`.
    package static let root = URL(filePath: #filePath).deletingLastPathComponent()
        .deletingLastPathComponent().deletingLastPathComponent().path

    /// What a pattern captures in the Swift files of all contracts.
    package static func matches(of pattern: Regex<(Substring, Substring)>) throws -> [String] {
        let sources = root + "/Sources/"
        return try FileManager.default.subpathsOfDirectory(atPath: sources)
            .filter { $0.hasSuffix(".swift") && $0.contains("Contract") }
            .flatMap {
                try String(contentsOfFile: sources + $0, encoding: .utf8).split(separator: "\n")
            }
            .filter { $0.contains("static let") }
            .compactMap { $0.firstMatch(of: pattern).map { String($0.1) } }
    }
}
