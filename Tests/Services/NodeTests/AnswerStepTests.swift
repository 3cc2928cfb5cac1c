@testable import AccessAudit
@testable import NodeTestSupport
import Testing

/// Response times are quantized, so that they do not reveal hidden records.
@Suite(.features) struct AnswerStepTests {
    /// Whatever took less than a step leaves together, and what took longer with a later one.
    @Test func responseTimeIsRoundedUpToTheNextStep() {
        let start = ContinuousClock.now
        let step = ResponseTimeQuantizer.length
        let cases: [(took: Duration, steps: Int)] = [
            (.zero, 1), (step / 100, 1), (step * 9 / 10, 1), (step, 2), (step * 5 / 2, 3),
        ]
        for (took, steps) in cases {
            let next = ResponseTimeQuantizer.next(after: start + took, since: start)
            #expect(next == start + step * steps, "\(took)")
        }
    }
}
