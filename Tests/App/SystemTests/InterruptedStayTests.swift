import Foundation
import HL7v2
import LocalEtcd
import TestSupport
import Testing

@Suite struct InterruptedStayTests {
    /// As a real sender does, it repeats the message that got no answer.
    @Test(.soak) func aShuffledStayEndsTheSameAcrossKills() async throws {
        let folder = try TempFolder("stay")
        let port = Int(try LoopbackPorts.reserve())
        func start() async throws -> RunningServer {
            try await RunningServer.start(
                folder.path + "/data", arguments: ["--mllp-listen", "127.0.0.1:\(port)"])
        }
        @Sendable func send(_ message: String) async throws -> String {
            try await MLLPClient.with(("127.0.0.1", port)) {
                try await $0.send(Array(message.utf8))
            }
        }
        var server = try await start()
        func record(_ stay: HospitalStay) async throws -> [String] {
            let client = try await server.client()
            return try await stay.record { try await client.get($0).body }
        }
        let first = HospitalStay(number: -1)
        var durations: [Duration] = []
        for message in first.messages {
            let begun = ContinuousClock.now
            #expect(try await send(message) == "AA")
            durations.append(.now - begun)
        }
        let expected = try await record(first)
        #expect(expected.count == 23)
        for await one in Soak.cases(usual: 1, long: 200, pinned: 155_661_877, seconds: 100) {
            var random = one.random
            let stay = HospitalStay(number: one.number)
            // The merge, and the order that a message may wait for, take several transactions.
            var doomed = Set(stay.messages.filter { $0.contains("ADT^A40") || $0.contains("RDE^") })
            doomed.formUnion(stay.messages.shuffled(using: &random).prefix(1))
            for message in stay.shuffled(using: &random) {
                if doomed.remove(message) != nil, let place = stay.messages.firstIndex(of: message)
                {
                    async let answer = try? send(message)
                    try await Task.sleep(
                        for: durations[place] * Double.random(in: 0...1.5, using: &random))
                    try await server.kill()
                    let isAnswered = await answer != nil
                    server = try await start()
                    if isAnswered { continue }
                }
                #expect(["AA", "AE"].contains(try await send(message)), "\(one)")
            }
            let changes = Array(try await record(stay).difference(from: expected))
            #expect(changes == [], "\(one)")
        }
        #expect(try await server.stop().exit == 0)
    }
}
