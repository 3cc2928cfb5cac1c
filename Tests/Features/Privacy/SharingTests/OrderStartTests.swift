import FeatureKit
import NodeSupport
import Testing

@testable import NodeTestSupport
@testable import Sharing

@Suite(.features, .timeLimit(.minutes(5))) struct OrderStartTests {
    private static let orders = 300

    /// Starts and stops a worker beside the node's own, and counts the index steps of its run.
    private func stepsOfStart(at node: CairnNode) async throws -> Int {
        let exchange = node.services[ShareExchange.self]
        let worker = try Orders(exchange.access, exchange.eraser, exchange.bases)
        let before = try node.workCounts()
        try await worker.carry(hasCopies: false)
        let steps = try (node.workCounts() - before).indexSteps
        worker.close()
        return steps
    }

    @Test func aStartReadsRecentOrdersOnlyIfSomeMayBeLeft() async throws {
        try await TestNetwork.with(["Hospital"]) { network in
            let member = network[0]
            let entry =
                #"{"request":{"method":"POST","url":"ServiceRequest"},"resource":"#
                + #"{"resourceType":"ServiceRequest","status":"completed","intent":"order","#
                + #""subject":{"reference":"Patient/ada"}}}"#
            let entries = Array(repeating: entry, count: Self.orders).joined(separator: ",")
            try await member.put("Patient", "ada")
            let stored = try await member.administrator.post(
                "/fhir",
                json: #"{"resourceType":"Bundle","type":"transaction","entry":[\#(entries)]}"#)
            try #require(stored.status == 200, "\(stored.text)")
            #expect(try await stepsOfStart(at: member.node) > Self.orders)

            // Other workers take steps and make blocks too.
            try await network.eventually("a start after an idle stop reads no order") {
                try await stepsOfStart(at: member.node) < Self.orders
            }

            // No worker of this test has seen this block.
            try await member.put("Patient", "ben")
            #expect(try await stepsOfStart(at: member.node) > Self.orders)
        }
    }
}
