import ChannelsContract
import Contracts
import FeatureKit
import Foundation
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
@testable import NodeTestSupport
@testable import Replication
import Testing

extension TestMember {
    /// Orders a random text on a channel, as a command that is refused and so stays in the chain.
    @discardableResult
    func writeMarker(on channel: String) async throws -> String {
        let marker = UUID().uuidString
        let refused = await #expect(throws: SharingParty.Refused.self) {
            try await administrator.stamp("channels", Array(marker.utf8), on: channel)
        }
        try #require(refused?.reason == "malformed")
        return marker
    }

    /// Waits until all that this node has of a channel is final.
    func waitUntilFinal(_ channel: String) async throws {
        let ledger = try node.ledgers.require(channel)
        let leaf = ledger.engine.head.tip.log.size - 1
        #expect(try await ledger.finality.wait(covering: leaf, atMostMs: 60_000) != nil)
    }

    /// Expects that another member's node answers for a channel as for one that does not exist.
    func expectShutOut(of channel: String, at other: TestMember) async throws {
        func answer(_ route: String, _ name: String) async -> String {
            let path = route == "channel-key" ? route : "channels/\(name)/\(route)"
            do {
                _ = try await node.consortium.peers.post(
                    other.node.identity.node, "/peer/v1/" + path, Array(name.utf8),
                    answerBytesMax: 1 << 20)
                return "answered"
            } catch { return "\(error)" }
        }
        for route in [
            "head", "checkpoint", "submissions", "cosign", "lost", "lost-blocks", "channel-key",
        ] {
            let real = await answer(route, channel)
            let absent = await answer(route, "absent")
            #expect(real == absent && real.contains("share no channel"), "\(route): \(real)")
        }
        var address = try #require(node.consortium.peers.address(of: other.node.identity.node))
        address.channel = channel
        let dialer = try #require(node.consortium.peers.dialer)
        let error = await #expect(throws: NodeError.self) {
            try await dialer.stream(address, 0, false) { _ in throw CancellationError() }
        }
        #expect(error?.message.contains("share no channel") == true)
        #expect(node.ledgers.names.isEmpty && !FileSystem.exists(directory.channels))
    }
}

/// Whether a file below a folder contains a text.
func files(in path: String, hold text: String) -> Bool {
    let needle = Array(text.utf8)
    let names = FileManager.default.enumerator(atPath: path)?.compactMap { $0 as? String } ?? []
    return names.contains { name in
        // etcd allocates 64 MB for each log, and fills it from the start.
        let data = try? FileHandle(forReadingAtPath: "\(path)/\(name)")?.read(upToCount: 4 << 20)
        return data?.range(of: Data(needle)) != nil
    }
}
