import FeatureKit
import LedgerCore
import LedgerRuntime
import MemberCalls
import NodeSupport
@testable import NodeTestSupport
@testable import Replication
import TestSupport
import Testing

/// Every member reaches every other, with nothing set up but the invitation.
@Suite(.features) struct RoutingTests {
    private static let names = ["Hospital", "Practice", "Pharmacy", "Insurer"]

    @Test func allPairsStayConnectedWhoeverListensAndMoves() async throws {
        for await sample in Soak.cases(usual: 1, long: 10, seconds: 120) {
            var random = sample.random
            let hidden = Self.names.dropFirst().shuffled(using: &random)
                .prefix(Int.random(in: 2...3, using: &random))
            try await TestNetwork.$behindRouters.withValue(Set(hidden)) {
                try await TestNetwork.with(Self.names) { network in
                    try await Self.expectRoutes(network, hidden: Set(hidden))
                    for _ in 0..<Soak.times(2, long: 6) {
                        // A restarted node has a new port.
                        try await network.restart(network[Int.random(in: 1...3, using: &random)])
                        try await Self.expectRoutes(network, hidden: Set(hidden))
                    }
                }
            }
        }
    }

    @Test func sharesCrossARelayAndOutliveIt() async throws {
        try await TestNetwork.$behindRouters.withValue(["Practice", "Pharmacy"]) {
            try await TestNetwork.with(Self.names) { network in
                let practice = network[1]
                let pharmacy = network[2]
                // Far more than the buffers on the way hold.
                let note = (0..<150_000).map { String($0, radix: 36) }.joined()
                try await practice.put("Patient", "p", #","name":[{"family":"Quill"}]"#)
                try await practice.put(
                    "Condition", "c",
                    #","subject":{"reference":"Patient/p"},"note":[{"text":"\#(note)"}]"#)
                try await practice.share(patient: "p", with: pharmacy)
                try await pharmacy.administrator.wait("/fhir/Condition", for: note)

                try await network.stop(network[0])
                let expected = RouteTest.relayed(by: network[3].node.identity.node)
                try await network.eventually("the insurer's node relays") {
                    try await practice.node.consortium.peers.testRoutes()[
                        pharmacy.node.identity.node] == expected
                }
                let founder = network[0].node.identity.node
                let failed = practice.node.consortium.peers.routes.tests[founder]
                #expect({ if case .failed = failed { true } else { false } }())
            }
        }
    }

    @Test func aWrongAddressIsBypassedAndARelayCannotForgeOne() async throws {
        try await TestNetwork.with(Array(Self.names.prefix(3))) { network in
            let peers = network[1].node.consortium.peers
            let founder = network[0].node.identity.node
            let pharmacy = network[2].node.identity.node
            let signed = try #require(
                try await network[2].node.consortium.peers.announcement(atMs: .max))
            let forged = AddressAnnouncement(
                url: network[0].peerURL, timeMs: .max, signature: signed.signature)
            try peers.learn(forged, of: pharmacy, from: founder)
            try peers.learn(signed, of: founder, from: pharmacy)
            #expect(network.members.allSatisfy(network[1].hasFound))

            // Another node answers there.
            peers.override(pharmacy, url: network[0].peerURL)
            try await network.eventually("a relay is used") {
                if case .relayed = try await peers.testRoutes()[pharmacy] { true } else { false }
            }
        }
    }

    /// An unknown call is answered with `notFound`, which only the other node can have said.
    private static func expectRoutes(_ network: TestNetwork, hidden: Set<String>) async throws {
        for member in network.members {
            let others = network.members.filter { $0 !== member }
            try await network.eventually("\(member.name) reaches all others") {
                let tests = try await member.node.consortium.peers.testRoutes()
                return others.allSatisfy { other in
                    switch tests[other.node.identity.node] {
                    case .direct: !hidden.contains(other.name)
                    case .relayed: true
                    case .failed, nil: false
                    }
                }
            }
            for other in others {
                let error = await #expect(throws: NodeError.self) {
                    let _: Bool = try await member.node.memberCalls.ask(other.id, "unknown", 1)
                }
                #expect(error?.code == .notFound, "\(member.name) asks \(other.name)")
            }
        }
    }
}
