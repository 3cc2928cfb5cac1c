import CairnKit
import FoundationEssentials

/// The switch for the clinic's network link, as a file in each node's data directory. The clinic's
/// page sets it, and `cairn demo`, which carries that traffic, follows it.
package enum SampleLink: Codable, Equatable, Sendable {
    case connected, cut
    /// At the other members: the clinic's address.
    case remote(url: String)

    /// The page with the switch.
    package static let path = "/console/sample/link"
    private static let fileBytesMax = 1_024

    /// Replaces the file.
    package func write(toDirectory path: String) throws {
        try FileSystem.write(
            Array(try JSONEncoder().encode(self)), to: Self.file(path), mode: 0o600)
    }

    /// `nil` if the demo has no such link.
    package static func read(fromDirectory path: String) throws -> SampleLink? {
        if FileSystem.isAbsent(file(path)) { return nil }
        let bytes = try FileSystem.read(file(path), limitBytes: fileBytesMax)
        return try JSONDecoder().decode(SampleLink.self, from: Data(bytes))
    }

    private static func file(_ directory: String) -> String { "\(directory)/sample-link.json" }
}
