import ClientKit
import LedgerCore
@testable import NetworkStatus
import NodeSupport
import Testing

@Suite("Node statuses")
struct StatusTests {
    private static func status(height: UInt64 = 7, release: String = "0.4.0") -> NodeStatus {
        NodeStatus(height: height, blocksBehind: 0, cpuPercent: 3, release: release)
    }

    @Test func messagesBeyondTheLimitsAreRefused() throws {
        let good = Self.status()
        let most = StatusMessage.nodesMax
        let largest = NodeStatus(
            height: NodeStatus.numberMax, blocksBehind: NodeStatus.numberMax,
            cpuPercent: NodeStatus.numberMax, memoryBytes: NodeStatus.numberMax,
            storageUsedBytes: NodeStatus.numberMax, storageFreeBytes: NodeStatus.numberMax,
            release: String(repeating: "\"", count: NodeStatus.releaseBytesMax))
        func relaying(_ status: NodeStatus, _ count: Int) -> StatusMessage {
            let one = StatusMessage.Relayed(
                node: "\(Fresh.identifier())", ageMs: .max, status: status)
            return StatusMessage(status: good, relayed: Array(repeating: one, count: count))
        }
        #expect(try StatusMessage(bytes: relaying(largest, most).bytes).relayed.count == most)
        let refused =
            try [
                StatusMessage(status: Self.status(height: .max)),
                StatusMessage(status: Self.status(release: String(repeating: "9", count: 33))),
                StatusMessage(status: Self.status(release: "\u{1b}[2J")),
                StatusMessage(status: good, wanted: Array(repeating: "a", count: most + 1)),
                StatusMessage(status: good, wanted: [String(repeating: "a", count: 1 << 18)]),
                relaying(good, most + 1), relaying(Self.status(height: .max), 1),
            ].map { try $0.bytes } + [[], Array("{}".utf8)]
        for bytes in refused { #expect(throws: NodeError.self) { try StatusMessage(bytes: bytes) } }
    }

    @Test func onlyWantedNodesAreRelayedAndTheyKeepTheirAge() {
        let relay = Fresh.identifier()
        let wanted = Fresh.identifier()
        let other = Fresh.identifier()
        let relayed = [wanted, other].map {
            StatusMessage.Relayed(node: "\($0)", ageMs: 9_000, status: Self.status())
        }
        let now = ContinuousClock.now
        var table = StatusTable()
        table.take(
            StatusMessage(status: Self.status(), relayed: relayed), from: relay, wanted: [wanted],
            height: 10, at: now)
        #expect(table.entries[relay]?.status.blocksBehind == 3)
        let silent = { (seconds: Int) in
            [relay, wanted, other].map { table.isSilent($0, at: now + .seconds(seconds)) }
        }
        #expect(silent(0) == [false, false, true])
        #expect(silent(2) == [false, true, true])
        #expect(silent(11) == [true, true, true])
        let passed = table.relay(["\(relay)", "\(relay)", "\(wanted)", "x"], at: now + .seconds(2))
        #expect(passed.map(\.node) == ["\(relay)"] && passed.map(\.ageMs) == [2_000])
    }
}
