import FoundationEssentials
import NodeSupport
package import Replication

/// One line of JSON in the stream that a relay sends to each connected node. An empty one is a
/// heartbeat.
package struct RelayNotice: Codable, Sendable {
    /// The nodes that the relay reaches, by id, itself included.
    package var nodes: [String: AddressAnnouncement?]?
    /// The ids of tunnels that wait for this node to take their other end.
    package var tunnels: [String]?

    /// A thousand nodes with the longest addresses.
    package static let bytesMax = 1 << 20

    var line: [UInt8] { get throws { try JSONEncoder().encode(self) + [UInt8(ascii: "\n")] } }
}

extension RelayNotice {
    /// - Throws: `NodeError.badRequest`.
    package init(line: some Sequence<UInt8>) throws {
        guard let notice = try? JSONDecoder().decode(RelayNotice.self, from: Data(line)) else {
            throw NodeError(.badRequest, "a relay's notice is not in the expected format")
        }
        self = notice
    }
}
