import FeatureKit
import Foundation
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
@testable import NodeTestSupport
import Replication
import Testing

@Suite("A node that was admitted", .features, .timeLimit(.minutes(5)))
struct AdmissionTests {
    /// The blocks that say so are still on their way when it starts.
    @Test func isReadyOnceItsOwnPeopleCanSignIn() async throws {
        let nodes = try await TwoNodes()
        let joining = try await nodes.third()
        try joining.finish(genesis: nodes.first.node.identity.genesis.bytes)
        let link = TwoNodes.Link()
        link.leader = nodes.first.node
        link.passes = 0
        let third = try await TwoNodes.open(joining.directory, link, nodes.clocks)
        let known = Task {
            await third.node.waitForAdmission()
            return try third.node.people.person(third.caller.person) != nil
        }
        while !link.hasHeld { try await Task.sleep(for: .milliseconds(5)) }
        #expect(try third.node.people.person(third.caller.person) == nil)
        link.passes = .max
        #expect(try await known.value)
        third.node.stop()
        try await third.work.value
        try third.node.close()
        try await nodes.stop()
    }
}
