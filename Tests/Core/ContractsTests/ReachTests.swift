import Contracts
import LedgerCore
import Testing

/// Another member receives only records that someone there could be permitted to read.
@Suite("The reach of a rule")
struct ReachTests {
    @Test func nothingIsHandedOverThatNobodyThereCouldRead() {
        let record = identifier(1)
        var provision = AccessRule.Provision(.anyone)
        provision.sensitivity = Choice([.hiv, .sud])
        provision.dataFromMs = 100
        provision.dataUntilMs = 200
        var rule = AccessRule(.consent, source: .zero, provision)
        #expect(rule.hasPeriod)
        #expect(
            rule.mayReach(record, .none, dataMs: 100)
                && rule.mayReach(record, Choice([.hiv]), dataMs: 200))
        #expect(
            !rule.mayReach(record, .none, dataMs: 99) && !rule.mayReach(record, .none, dataMs: 201))
        #expect(!rule.mayReach(record, Choice([.hiv, .psy]), dataMs: 100))
        // A period that ends before it begins comes from others, too.
        provision.dataUntilMs = 99
        #expect(
            !AccessRule(.consent, source: .zero, provision).mayReach(record, .none, dataMs: 100))
        // A deletion has no time: it reaches whoever may have what was deleted.
        #expect(
            rule.mayReach(record, .none, dataMs: nil)
                && !rule.mayReach(record, Choice([.psy]), dataMs: nil))

        var part = AccessRule.Provision(.anyone)
        part.sensitivity = Choice([.ethud])
        rule.exceptions = [part]
        #expect(rule.mayReach(record, Choice([.hiv, .opioidud]), dataMs: 150))
        // Which may be alcohol.
        #expect(!rule.mayReach(record, Choice([.sud]), dataMs: 150))
        // Others there, or for another purpose, may still read it; and it may be another record.
        for change in [
            { $0.whom = .people([]) }, { $0.purposes = Choice([.hresch]) },
            { $0.operations = Choice([.write]) }, { $0.dataUntilMs = 140 },
            { $0.records = [identifier(2)] },
        ] as [(inout AccessRule.Provision) -> Void] {
            var narrow = part
            change(&narrow)
            rule.exceptions = [narrow]
            #expect(rule.mayReach(record, Choice([.sud]), dataMs: 150))
        }
    }

    @Test func objectionWithholdsOnlyMatchingRecords() {
        var provision = AccessRule.Provision(.anyone)
        let treating = Choice<PurposeOfUse>([.treat, .etreat])
        #expect(AccessRule(.objection, source: .zero, provision).isToAll(for: treating))
        provision.sensitivity = Choice([.psy])
        provision.purposes = treating
        var rule = AccessRule(.objection, source: .zero, provision)
        #expect(!rule.isToAll(for: treating) && !rule.keepsBack(.none, dataMs: 0, for: treating))
        // Whoever treats them would only have to say that it is for something else.
        for purposes in [treating, .all] {
            #expect(rule.keepsBack(Choice([.psy]), dataMs: 0, for: purposes))
        }
        #expect(!rule.keepsBack(Choice([.psy]), dataMs: 0, for: Choice([.hresch])))
        rule.untouched = Choice([.hiv])
        #expect(!rule.keepsBack(Choice([.hiv, .psy]), dataMs: 0, for: treating))
        rule.provision.dataUntilMs = 99
        for (dataMs, isKept) in [(99, true), (100, false), (nil, false)] as [(Int64?, Bool)] {
            #expect(rule.keepsBack(Choice([.psy]), dataMs: dataMs, for: treating) == isKept)
        }
    }

    /// Whoever keeps the records knows of which visit they are. Where they went, what did not come
    /// cannot be told from what came.
    @Test func aVisitIsChosenWhereItsRecordsAreKept() {
        let record = identifier(1)
        let named = identifier(2)
        let visit = identifier(3)
        let excepted = identifier(4)
        var rule = AccessRule(.consent, source: .zero, .init(.anyone))
        rule.records = [named]
        rule.contexts = [visit]
        var part = AccessRule.Provision(.anyone)
        part.contexts = [excepted]
        rule.exceptions = [part]
        #expect(rule.mayReach(named, .none, dataMs: 0))
        #expect(rule.mayReach(record, in: [visit], .none, dataMs: 0))
        #expect(!rule.mayReach(record, .none, dataMs: 0))
        #expect(!rule.mayReach(record, in: [visit, excepted], .none, dataMs: 0))
        #expect(rule.ofWhatCame.mayReach(record, in: [excepted], .none, dataMs: 0))
    }
}
