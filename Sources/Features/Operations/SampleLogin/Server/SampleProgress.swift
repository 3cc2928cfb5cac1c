import CairnKit
import FoundationEssentials

/// How far `cairn demo` is with its set-up, as a file in the first member's data directory.
package struct SampleProgress: Codable, Sendable {
    /// What is being done, in words.
    package let activity: String
    /// From 1.
    package let step: Int
    package let stepCount: Int

    private static let fileBytesMax = 1_024

    package init(activity: String, step: Int, stepCount: Int) {
        self.activity = activity
        self.step = step
        self.stepCount = stepCount
    }

    /// Writes the file, or empties it with `nil` once the set-up has ended.
    package static func write(_ progress: SampleProgress?, toDirectory path: String) throws {
        try FileSystem.write(Array(try JSONEncoder().encode(progress)), to: file(path), mode: 0o600)
    }

    /// `nil` unless a demo is being set up.
    static func read(fromDirectory path: String) throws -> SampleProgress? {
        if FileSystem.isAbsent(file(path)) { return nil }
        let bytes = try FileSystem.read(file(path), limitBytes: fileBytesMax)
        return try JSONDecoder().decode(SampleProgress?.self, from: Data(bytes))
    }

    private static func file(_ directory: String) -> String { "\(directory)/sample-progress.json" }
}
