import FeatureKit
import LedgerCore
@testable import LedgerRuntime
import NodeSupport
@testable import NodeTestSupport
import RecordStore
import Testing

/// Writes that are ready together share one signature of the node.
@Suite("Shared stamps", .features, .timeLimit(.minutes(5)))
struct SharedStampTests {
    @Test func batchedIntentsShareASignatureThatCoversNoOther() async throws {
        let folder = try TestFolder()
        let node = try await TestNode(folder.path)
        let engine = node.node.engine
        let batcher = StampBatcher()
        let intents = try (0...StampBatcher.intentsMax + 1).map { _ in
            try ReceivedIntent(bytes: node.node.records.committer.intentBytes([], node.request()))
        }
        // On one thread, all tasks add their intent before the first one runs again.
        var transactions = try await withTaskExecutorPreference(SerialThread("test")) {
            try await withThrowingTaskGroup(of: UnverifiedTransaction.self) { group in
                for intent in intents.dropLast() {
                    group.addTask {
                        let stamp = try await batcher.stamps(
                            intent.id, joining: nil, signingWith: engine.stampKey
                        ).onBehalf
                        return try UnverifiedTransaction(
                            intent, stamps: [stamp], attachment: Attachment())
                    }
                }
                return try await group.reduce(into: []) { $0.append($1) }
            }
        }
        let sizes = transactions.map { $0.stamps[0].batch?.size }
        #expect(sizes == Array(repeating: 64, count: StampBatcher.intentsMax) + [nil])

        // Each follows the valid stamp that it was copied from.
        let stamp = transactions[0].stamps[0]
        var altered = stamp
        altered.signature[0] ^= 1
        let forged = [(intents[intents.count - 1], stamp), (intents[0], altered)]
        transactions.insert(
            contentsOf: try forged.map {
                try UnverifiedTransaction($0, stamps: [$1], attachment: Attachment())
            }, at: 1)
        let results = await StampChecker.check(transactions, state: engine.state)
        #expect(results.indices.filter { (try? results[$0].get()) == nil } == [1, 2])
        // Nor does it help them that the node knows the signature as its own.
        #expect(batcher.recent.find(stamp) != nil)
        for (place, transaction) in transactions.prefix(4).enumerated() {
            let alone = await StampChecker.check(
                [transaction], state: engine.state, recent: batcher.recent)
            #expect(((try? alone[0].get()) == nil) == [1, 2].contains(place))
        }
        try await node.stop()
        withExtendedLifetime(folder) {}
    }

    @Test func joinedCommandsShareASignatureOfTheirOwn() async throws {
        let folder = try TestFolder()
        let node = try await TestNode(folder.path)
        let engine = node.node.engine
        let batcher = StampBatcher()
        let intents = try (0..<8).map { _ in
            try ReceivedIntent(bytes: node.node.records.committer.intentBytes([], node.request()))
        }
        var transactions = try await withTaskExecutorPreference(SerialThread("test")) {
            try await withThrowingTaskGroup(of: [UnverifiedTransaction].self) { group in
                for place in 0..<4 {
                    group.addTask {
                        let command = intents[place + 4]
                        let stamps = try await batcher.stamps(
                            intents[place].id, joining: place == 1 ? nil : command.id,
                            signingWith: engine.stampKey)
                        let own = try UnverifiedTransaction(
                            intents[place], stamps: [stamps.onBehalf], attachment: Attachment())
                        guard let stamp = stamps.command else { return [own] }
                        let joined = try UnverifiedTransaction(
                            command, stamps: [stamp], attachment: Attachment())
                        return [own, joined]
                    }
                }
                return try await group.reduce(into: [UnverifiedTransaction]()) { $0 += $1 }
            }
        }
        let stamps = transactions.map { $0.stamps[0] }
        let commands = stamps.filter { $0.purpose == .author }
        #expect(commands.map { $0.batch?.size } == [3, 3, 3])
        #expect(Set(stamps.map(\.signature)).count == 2)

        // The command that was not joined is not covered, even once the signature is known.
        transactions.append(
            try UnverifiedTransaction(intents[5], stamps: [commands[0]], attachment: Attachment()))
        for recent in [nil, batcher.recent] {
            let results = await StampChecker.check(
                transactions, state: engine.state, recent: recent)
            #expect(results.indices.filter { (try? results[$0].get()) == nil } == [7])
        }
        try await node.stop()
        withExtendedLifetime(folder) {}
    }

    @Test func concurrentCreatesAnswerWithWhatWasStored() async throws {
        let folder = try TestFolder()
        let node = try await TestNode(folder.path)
        let records = node.node.records
        let request = node.request()
        try await withThrowingTaskGroup(of: Void.self) { group in
            for number in 0..<40 {
                group.addTask {
                    let outcome = try await records.create(
                        type: "Patient", body: TestNode.patient("Name\(number)"), request)
                    let written = try #require(outcome.written)
                    let stored = try await records.read(
                        type: "Patient", id: written.row.fhirID, for: .rule)
                    #expect(written.sidecar == stored.sidecar)
                    #expect(written.content == stored.content)
                }
            }
            try await group.waitForAll()
        }
        try await node.stop()
        withExtendedLifetime(folder) {}
    }
}
