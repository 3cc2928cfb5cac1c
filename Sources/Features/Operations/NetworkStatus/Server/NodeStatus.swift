import CairnKit
import FoundationEssentials

/// What a node reports about itself. It is neither signed nor checked, and decides nothing.
struct NodeStatus: Codable, Equatable, Sendable {
    var height: UInt64
    var blocksBehind: UInt64
    /// Of one core, over the last few seconds.
    var cpuPercent: UInt64
    /// The resident set.
    var memoryBytes: UInt64?
    /// Of the data directory; `nil` until it has been measured.
    var storageUsedBytes: UInt64?
    /// On the data directory's disk.
    var storageFreeBytes: UInt64?
    var release: String
    /// Present while records that it has lost await their review.
    var hasLostRecords: Bool?

    /// Room for a version with a pre-release suffix.
    static let releaseBytesMax = 32
    /// JSON readers keep integers exact up to this.
    static let numberMax: UInt64 = 1 << 53

    var isWithinLimits: Bool {
        let numbers = [
            height, blocksBehind, cpuPercent, memoryBytes, storageUsedBytes,
            storageFreeBytes,
        ]
        return numbers.allSatisfy { $0 ?? 0 <= NodeStatus.numberMax }
            && release.utf8.count <= NodeStatus.releaseBytesMax
            && release.utf8.allSatisfy { (0x21...0x7e).contains($0) }
    }
}

/// The request and the response of `POST /peer/v1/status`, in JSON.
struct StatusMessage: Codable, Sendable {
    /// Of the sender.
    var status: NodeStatus
    /// In a request: nodes that the sender does not ask itself.
    var wanted: [String] = []
    /// In a response: those of them that the sender has heard from itself.
    var relayed: [Relayed] = []

    struct Relayed: Codable, Sendable {
        var node: String
        var ageMs: UInt32
        var status: NodeStatus
    }

    /// A hundred members with five nodes each.
    static let nodesMax = 512
    /// A relayed status takes less than 400 bytes.
    static let bytesMax = 256 << 10

    var bytes: [UInt8] { get throws { [UInt8](try JSONEncoder().encode(self)) } }
}

extension StatusMessage {
    /// - Throws: `NodeError.badRequest` for what is malformed or beyond the limits.
    init(bytes: [UInt8]) throws {
        guard bytes.count <= StatusMessage.bytesMax,
            let message = try? JSONDecoder().decode(StatusMessage.self, from: Data(bytes)),
            max(message.wanted.count, message.relayed.count) <= StatusMessage.nodesMax,
            message.status.isWithinLimits, message.relayed.allSatisfy(\.status.isWithinLimits)
        else {
            throw NodeError(.badRequest, "the node status is malformed or exceeds its limits")
        }
        self = message
    }
}
