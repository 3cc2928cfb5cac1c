import Contracts
import LedgerCore
import StandardContracts
import TestSupport
import Testing

/// What a block writes comes in the order of the keys' bytes, on which the header's digest rests.
@Suite struct WriteOrderTests {
    @Test func keysThatBeginAlikeAreInOrder() throws {
        var random = SeededGenerator(seed: 11)
        var state = StateOverlay(emptyWith: .standard)
        // Shorter than the part by which most are told apart.
        for key in [StateKey.roll, .contracts, .parameters, .proposalQueues] {
            state.set(key, WireRecordState())
        }
        for round in 0..<400 {
            // The same up to the 3rd, 7th, 8th, … byte.
            let common = [3, 6, 7, 8, 14][round % 5]
            let bytes = [UInt8](repeating: 0, count: common) + random.bytes(16 - common)
            let id = try #require(Identifier(bytes))
            state.set(.record(id), WireRecordState())
            if round % 3 == 0 { state.remove(.member(id)) }
            if round % 7 == 0 { state.set(.retention(of: id), WireRecordState()) }
        }
        let keys = state.writes.map(\.key)
        #expect(keys.count > 500)
        #expect(keys == keys.sorted { $0.lexicographicallyPrecedes($1) })
    }
}
