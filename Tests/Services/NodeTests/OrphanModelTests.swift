@testable import NodeTestSupport
import TestSupport
import Testing
import Vault

@Suite("Orphans, by a model", .features, .timeLimit(.minutes(60)))
struct OrphanModelTests {
    /// Whatever happens in whatever order: what the ledger accepted can be read, always; and of
    /// what it did not accept nothing is left once all windows have ended.
    @Test func acceptedMeansReadableAndNoOrphanRemains() async throws {
        for await test in Soak.cases(usual: 3, long: 300, seconds: 120) {
            var model = try OrphanModel(test.random)
            for number in 0..<60 {
                do { try await model.step() } catch {
                    Issue.record("\(test) \(error) after \(model.log)")
                    return
                }
                guard number % 6 == 5 else { continue }
                let problems = await model.problems()
                #expect(problems == [], "\(test) after \(model.log)")
                if !problems.isEmpty { return }
            }
            let left = try await model.leftovers()
            #expect(left == [], "\(test) after \(model.log)")
            #expect(await model.problems() == [], "\(test) after \(model.log)")
            model.vault.close()
            if !left.isEmpty { return }
        }
    }
}
