import Testing
import Threads

@testable import Vault

@Suite struct AllCoresTests {
    private struct Odd: Error, Equatable { let number: Int }

    /// Whoever else calculates meanwhile.
    @Test func resultsComeInOrder() async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            for count in [0, 1, 2, 3, 100, 1_000] {
                group.addTask {
                    let squares = try AllCores.map(count) { $0 * $0 }
                    #expect(squares == (0..<count).map { $0 * $0 })
                }
            }
            try await group.waitForAll()
        }
    }

    @Test func anErrorIsThrown() {
        #expect(throws: Odd(number: 7)) {
            try AllCores.map(10) { number in
                if number > 6 { throw Odd(number: number) }
                return number
            }
        }
    }
}
