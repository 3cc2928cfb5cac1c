import FoundationEssentials
import Glibc
import LedgerCore

/// How far a vault's scrubber has come. Kept in `DIR/scrub`, so that a killed node goes on from
/// there; without that file it begins anew.
package struct ScrubState: Sendable, Codable {
    /// One pass over all packs, in id order.
    package struct Round: Sendable, Hashable, Codable {
        /// Milliseconds since 1970.
        package var beganMs: UInt64
        package var endedMs: UInt64?
        /// Whether it was requested explicitly; otherwise it is spread over days.
        package var isAsked: Bool
        /// The pack that was looked at last.
        var cursor: String?
        package var tally = ScrubTally()
        /// The first `findingsMax` findings.
        package var findings: [ScrubFinding] = []

        /// From 0 to 1, estimated from the cursor, since pack ids are random.
        package var progress: Double { endedMs == nil ? ScrubState.share(before: cursor) : 1 }
    }

    /// The emptying of backends.
    package struct Drain: Sendable, Hashable, Codable {
        package var providers: [String]
        var cursor: String?
        /// Fragments moved so far.
        package var moved = 0
        /// Fragments found in this pass. A pass with none, and no older packs in flight, is the
        /// last.
        var found = 0
        var isLast = false

        /// From 0 to 1. Passes after the first only verify.
        package var progress: Double { moved > found ? 1 : ScrubState.share(before: cursor) }
    }

    package var round: Round?
    /// The last completed round.
    package var last: Round?
    package var drain: Drain?
    /// Backends that are drained, and of which the catalogue names no fragment any more.
    package var drained: [String] = []
    /// Drained backends that could not be verified empty.
    var unseen: [String]?

    /// Findings that are kept of a round; all are counted.
    package static let findingsMax = 100
    private static let bytesMax = 1 << 20

    static func share(before cursor: String?) -> Double {
        guard let pack = cursor.flatMap({ Identifier(hex: $0) }) else { return 0 }
        return pack.share
    }

    static func path(_ directory: String) -> String { "\(directory)/scrub" }

    /// What is kept in a vault's directory; a fresh one where there is nothing that can be read.
    package static func read(_ directory: String) -> ScrubState {
        let bytes = (try? Posix.read(path(directory), sizeMax: bytesMax)) ?? nil
        let state = bytes.flatMap { try? JSONDecoder().decode(ScrubState.self, from: Data($0)) }
        return state ?? ScrubState()
    }

    /// Keeps it durably. Blocking.
    func write(_ directory: String) throws {
        let path = ScrubState.path(directory)
        let file = try Posix.openFile("\(path).new", O_WRONLY | O_CREAT | O_TRUNC)
        try file.write([UInt8](try JSONEncoder().encode(self))[...], at: 0)
        try file.sync()
        try Posix.rename("\(path).new", to: path)
    }
}

extension Identifier {
    /// The fraction of the id space below this id, from 0 to 1.
    var share: Double { Double(UInt64(bigEndian: bytes.prefix(8))) / 0x1p64 }
}
