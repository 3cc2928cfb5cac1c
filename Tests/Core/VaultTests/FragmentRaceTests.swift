import TestSupport
import Testing

@testable import Vault

/// Which fragments are requested and how long callers wait, without a clock or a backend.
@Suite("Asking for fragments")
struct FragmentRaceTests {
    @Test func onlyTheNeededFragmentsAreRequested() {
        var race = FragmentRace(needed: 4, order: [2, 0, 1, 3, 5, 4])
        #expect(race.start() == [2, 0, 1, 3])
        for index in [0, 1, 2] {
            race.add(index, [])
            #expect(!race.isOver)
        }
        race.add(3, [])
        #expect(race.isOver && race.open.isEmpty && race.failures.isEmpty)
    }

    @Test func failedRequestIsReplacedAndSlowOnesAreHedged() {
        var race = FragmentRace(needed: 2, order: [0, 1, 2, 3, 4], failures: [5: "known"])
        #expect(race.start() == [0, 1])
        #expect(race.fail(0, "broken") == [2])
        #expect(race.hedge() == [3, 4])
        #expect(race.slow == [1, 2])
        // Others are on their way already.
        #expect(race.fail(3, "broken") == [])
        race.add(4, [1])
        race.add(2, [2])
        #expect(race.isOver && race.slow == [1])
        race.end()
        #expect(race.failures.keys.sorted() == [0, 1, 3, 5])
    }

    /// Whichever m fragments fail or hang, k others arrive, and none is requested twice.
    @Test func readSurvivesAnyMFailedFragments() {
        var random = SeededGenerator(announcing: #function)
        for _ in 0..<2_000 {
            let k = Int.random(in: 1...8, using: &random)
            let m = Int.random(in: 0...4, using: &random)
            let order = Array(0..<k + m).shuffled(using: &random)
            let bad = Set(order.shuffled(using: &random).prefix(m))
            let silent = bad.filter { _ in Bool.random(using: &random) }
            var race = FragmentRace(needed: k, order: order)
            var asked = race.start()
            var all = Set(asked)
            var isHedged = false
            while !race.isOver {
                guard
                    let index = asked.filter({ !silent.contains($0) }).randomElement(using: &random)
                else {
                    // Only silent ones are left: time passes.
                    #expect(!isHedged)
                    isHedged = true
                    asked += race.hedge()
                    continue
                }
                asked.removeAll { $0 == index }
                if bad.contains(index) {
                    let more = race.fail(index, "bad")
                    #expect(all.isDisjoint(with: more))
                    all.formUnion(more)
                    asked += more
                } else {
                    race.add(index, [])
                }
            }
            #expect(race.good.count == k)
        }
    }

    @Test func putWaitsForAQuorumPlusAGracePeriod() {
        var patience = PutPatience(count: 6, needed: 5)
        for index in 0..<4 { patience.end(index, isDurable: true) }
        for _ in 0..<Limits.putSeconds - 1 { patience.tick() }
        #expect(!patience.isOver && !patience.isEnough)
        patience.end(4, isDurable: true)
        #expect(patience.isEnough && !patience.isOver)
        patience.tick()
        #expect(patience.isOver)

        var quick = PutPatience(count: 6, needed: 5)
        for index in 0..<5 { quick.end(index, isDurable: true) }
        quick.tick()
        #expect(!quick.isOver)
        quick.tick()
        #expect(quick.isOver && quick.open == [5])

        var hopeless = PutPatience(count: 2, needed: 2)
        hopeless.end(0, isDurable: false)
        #expect(!hopeless.isOver)
        hopeless.end(1, isDurable: true)
        #expect(hopeless.isOver && !hopeless.isEnough)
    }
}
