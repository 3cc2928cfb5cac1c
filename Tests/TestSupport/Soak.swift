import Foundation
import Synchronization

/// The long versions of tests: `make soak`. CONTRIBUTING.md, "Long tests", says what the variables
/// mean.
package enum Soak {
    /// Whether the long versions run.
    package static let isOn = environment["CAIRN_SOAK"] == "1"

    /// The seed that was asked for.
    static let givenSeed = environment["CAIRN_SEED"].flatMap { UInt64($0) }

    private static var environment: [String: String] { ProcessInfo.processInfo.environment }

    /// This run's part: `number` mod `count` = `index`.
    private static let part: (index: Int, count: Int) = {
        let numbers = (environment["SOAK_PART"] ?? "1/1").split(separator: "/").map { Int($0) }
        guard numbers.count == 2, let first = numbers[0], let count = numbers[1],
            first >= 1, count >= first
        else { return (0, 1) }
        return (first - 1, count)
    }()

    /// How long the numbered cases of one test may take over all parts, in seconds: with those of
    /// all tests, some seven minutes of two cores.
    package static let casesSecondsMax = 10.0

    /// How often something is done. Where it cannot be divided, it is done in the first part.
    package static func times(_ usual: Int, long: Int) -> Int { isOn ? long : usual }

    /// The arguments of a test: the usual ones, and in the long version more variants of them.
    package static func variants<Value>(_ usual: [Value], more: [Value]) -> [Value] {
        isOn ? usual + more : usual
    }

    /// Whether a numbered case belongs to this part.
    package static func takes(_ number: Int) -> Bool { number % part.count == part.index }

    /// A test's numbered cases of this part, each with a generator of its own; tells their seed on
    /// standard error. A long run ends after some time, however many cases that were, but never
    /// with fewer than a usual one has.
    ///
    /// - Parameters:
    ///   - usual: How many cases there are without `CAIRN_SOAK`.
    ///   - long: How many there are with it at most, over all parts.
    ///   - pinned: The seed of usual runs that ask for none; without it, such runs draw one, as
    ///     long ones do.
    ///   - seconds: How long they may take with it, over all parts. What a case waits for counts:
    ///     cases that wait need more than those that calculate.
    ///   - test: The test's name, as a filter finds it.
    package static func cases(
        usual: Int, long: Int, pinned: UInt64? = nil, seconds: Double = casesSecondsMax,
        test: String = #function
    ) -> SeededCases {
        let seed = givenSeed ?? (isOn ? nil : pinned) ?? freshSeed()
        let name = String(test.prefix { $0 != "(" })
        let cases = SeededCases(
            test: name, seed: seed, total: times(usual, long: long), first: part.index,
            step: part.count, least: usual,
            time: isOn ? .seconds(seconds / Double(part.count)) : nil)
        announce(name, "\(isOn ? "up to " : "")\(cases.count) cases, CAIRN_SEED=\(seed)")
        return cases
    }

    /// As large as the seeds that `make soak` draws.
    static func freshSeed() -> UInt64 { UInt64.random(in: 0..<(1 << 30)) }

    static func announce(_ test: String, _ what: String) {
        FileHandle.standardError.write(Data("\(test): \(what)\n".utf8))
    }
}

/// The cases of one test that this run takes. Between cases other tests get their turn, so that
/// none of those that wait for something waits for the end of a long one.
package struct SeededCases: AsyncSequence, Sendable {
    let test: String
    /// Case n draws from this plus n.
    package let seed: UInt64
    /// The cases of all parts.
    package let total: Int
    /// The first number of this part, and how far it is to the next.
    package let first: Int
    package let step: Int
    /// So many are taken, however long they take.
    let least: Int
    /// How long all of them may take; `nil`: as long as they do.
    let time: Duration?
    private let cut = Cut()

    /// How many there were when the time was up.
    private final class Cut: Sendable {
        let count = Mutex<Int?>(nil)
    }

    /// How many they are: all of this part, or as many as there was time for.
    package var count: Int {
        cut.count.withLock { $0 } ?? (first < total ? (total - 1 - first) / step + 1 : 0)
    }

    fileprivate func end(after given: Int, _ spent: Duration) {
        Soak.announce(test, "\(given) of \(count) cases in \(spent)")
        cut.count.withLock { $0 = given }
    }

    /// Too few of them to say anything about their mix, as when one case is repeated.
    package var areFew: Bool { count < 100 }

    package func makeAsyncIterator() -> Iterator { Iterator(cases: self) }

    /// Gives one case after the other.
    package struct Iterator: AsyncIteratorProtocol {
        private static let turn = Duration.milliseconds(5)

        private let cases: SeededCases
        private var number: Int
        private var turnEnds = ContinuousClock.now + turn
        /// Cases that were given, and how long they took without the turns of other tests.
        private var given = 0
        private var spent = Duration.zero
        private var begun = ContinuousClock.now

        init(cases: SeededCases) {
            self.cases = cases
            number = cases.first
        }

        package mutating func next() async -> SeededCase? {
            await next(isolation: nil)
        }

        package mutating func next(isolation actor: isolated (any Actor)?) async -> SeededCase? {
            let now = ContinuousClock.now
            if given > 0 { spent += now - begun }
            guard number < cases.total else { return nil }
            if let time = cases.time, spent >= time, given >= cases.least {
                cases.end(after: given, spent)
                return nil
            }
            if now >= turnEnds {
                await Task.yield()
                turnEnds = ContinuousClock.now + Iterator.turn
            }
            defer {
                number += cases.step
                given += 1
                begun = ContinuousClock.now
            }
            return SeededCase(number: number, cases: cases)
        }
    }
}

/// One numbered case. Its description is the command that repeats it alone.
package struct SeededCase: Sendable, CustomStringConvertible {
    /// From 0.
    package let number: Int
    let cases: SeededCases

    /// What the case draws from: the test's seed plus the case's number.
    package var random: SeededGenerator {
        SeededGenerator(seed: cases.seed &+ UInt64(number))
    }

    package var description: String {
        let seed = "CAIRN_SEED=\(cases.seed)"
        let target = Soak.isOn ? "soak" : "test"
        return "case \(number): make \(target) \(seed) SOAK_PART=\(number + 1)/\(cases.total) "
            + "TEST_FILTER=\(cases.test)"
    }
}
