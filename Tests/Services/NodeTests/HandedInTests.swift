import FeatureKit
import Foundation
@testable import LedgerRuntime
import NodeSupport
@testable import NodeTestSupport
import RecordStore
import Synchronization
import Testing

/// Submissions that a node keeps until a block includes them.
@Suite("What is kept of submissions", .features, .timeLimit(.minutes(5)))
struct HandedInTests {
    /// The submission is lost in transit, and the ordering node refuses the retry.
    @Test func refusedResubmissionIsDiscarded() async throws {
        let nodes = try await TwoNodes()
        try await nodes.connect()
        let engine = nodes.node.engine
        func kept() -> Int { engine.shared.withLock { $0.handedIn.count } }
        nodes.link.drops = 1
        async let isWritten: Bool = {
            let made = try? await nodes.node.records.create(
                type: "Patient", body: TestNode.patient("Lost"), nodes.request())
            return made != nil
        }()
        try await TwoNodes.eventually("it was dropped") { nodes.link.drops == 0 }
        #expect(kept() == 1)
        nodes.first.node.engine.hold(because: NodeError(.unavailable, "nothing is taken"))
        nodes.clocks.set(firstMs: 2_000, secondMs: 2_000)
        try await TwoNodes.eventually("it is let go") { kept() == 0 }
        // Whoever waits need not wait for the end of their patience.
        engine.halt(because: NodeError(.unavailable, "the test is over"))
        #expect(await !isWritten)
        try await nodes.stop()
    }
}
