import TestSupport
import Testing

@testable import NodeTestSupport

@Suite(.features) struct TreatmentHistoryTests {
    /// So many share a node, whose clock each of them moves by weeks.
    private static let historiesPerNode = 8

    @Test func roundListPharmacyAndLetterAgreeWithTheModel() async throws {
        var histories = [SeededCase]()
        for await history in Soak.cases(usual: 4, long: 48, pinned: 1) { histories.append(history) }
        for first in stride(from: 0, to: histories.count, by: Self.historiesPerNode) {
            let batch = Array(histories.dropFirst(first).prefix(Self.historiesPerNode))
            try await TestNetwork.with(["Clinic"]) { network in
                let ward = try await TreatmentPlay.Ward(network)
                for history in batch { try await Self.play(history, on: ward) }
            }
        }
    }

    private static func play(_ history: SeededCase, on ward: TreatmentPlay.Ward) async throws {
        var play = TreatmentPlay(history, on: ward)
        do {
            try await play.admit()
            for _ in 0..<Soak.times(12, long: 40) {
                try await play.step()
                try await play.checkPages()
            }
            try await play.discharge()
        } catch {
            let story = play.story.joined(separator: "\n")
            Testing.Issue.record("\(history)\n\(story)")
            throw error
        }
    }
}
