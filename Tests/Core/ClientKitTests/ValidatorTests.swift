import Contracts
import LedgerCore
import StandardContracts
import TestSupport
import Testing

@testable import ClientKit

@Suite struct ValidatorTests {
    /// Admits, removes and names members at random.
    @Test(arguments: 1...4) func aFewValidatorsKeepTheirSeatsUntilAVote(seed: UInt64) throws {
        var random = SeededGenerator(seed: seed)
        let ledger = try ProofLedger(memberCount: 1)
        var audit = try AuditDirectory(ledger.genesis, channel: ProofLedger.channel)
        let start = AuditReport.State(height: 0, size: 0, root: .zero, timeMs: 0, signatures: "")
        var report = AuditReport(network: ledger.network, channel: "main", from: start, to: start)
        var members = ledger.members
        var before = try ledger.rule()
        for _ in 0..<30 {
            let voters = members.dropFirst().map(\.personKey)
            var command = WireMembersCommand()
            var named: [Identifier]?
            switch Int.random(in: 0..<5, using: &random) {
            case 0 where members.count > 1:
                let gone = members.remove(at: Int.random(in: 1..<members.count, using: &random))
                command.strike.member = gone.id.bytes.field
            case 1 where members.count > 4:
                let count = Int.random(in: 4...min(7, members.count), using: &random)
                let chosen = members.shuffled(using: &random).prefix(count).map(\.id).sorted()
                if chosen == before.validators { continue }
                named = chosen
                command.nameValidators.members = chosen.map(\.bytes.field)
            default:
                members.append(ProofLedger.Member())
                command.admit = try members[members.count - 1].admission()
            }
            let vote = try ledger.transaction(
                by: ledger.home.person, key: ledger.home.personKey, contract: "members",
                command: Wire.encode(command), version: 7, approvers: voters)
            try ledger.append(vote)
            try #require(ledger.outcomes == [nil])

            let rule = try ledger.rule()
            let ids = Set(members.map(\.id))
            let kept = named ?? before.validators.filter(ids.contains)
            #expect(
                ids.isSuperset(of: rule.validators) && kept.allSatisfy(rule.validators.contains))
            #expect(rule.validators.count == max(kept.count, min(4, ids.count)))
            #expect(rule.quorum == (ids.count >= 4 ? .twoThirds : .majority))
            audit.note(vote, from: ledger.home.node, height: 1, into: &report)
            let audited = audit.validators
            #expect(audited.keys.map { $0.name.suffix(32) } == rule.validators.map { "\($0)"[...] })
            #expect(audited.quorum == rule.quorum)
            before = rule
        }
    }

    @Test func oneRuleImpliesAnotherIfEachOfItsQuorumsMeetsIt() {
        var random = SeededGenerator(seed: 1)
        let members = (0..<7).map { _ in Identifier(using: &random) }
        func draw() -> FinalityRule {
            let count = Int.random(in: 1...7, using: &random)
            return FinalityRule(
                validators: Array(members.shuffled(using: &random).prefix(count)),
                quorum: Bool.random(using: &random) ? .majority : .twoThirds)
        }
        for _ in 0..<200 {
            let one = draw()
            let other = draw()
            let holds = (0..<128).allSatisfy { (bits: Int) in
                let signers = members.indices.filter { bits >> $0 & 1 == 1 }.map { members[$0] }
                return one.validators.count(where: signers.contains) < one.required
                    || other.validators.count(where: signers.contains) >= other.required
            }
            #expect(one.implies(other) == holds)
        }
    }

    @Test func aReplacementIsValidOnlyDirectlyAfterItsBlock() throws {
        let ledger = try ProofLedger(memberCount: 3)
        let overtaken = try ledger.replacement()
        try ledger.append(try ledger.entry())
        try ledger.append(overtaken)
        #expect(ledger.outcomes == [.heightPassed])
        try ledger.append(try ledger.replacement())
        #expect(ledger.outcomes == [nil])
    }
}

extension ProofLedger {
    fileprivate func rule() throws -> FinalityRule {
        try Validators.rule(
            StateOverlay(contracts: .standard, base: { self.state[$0] }, members: { [] }))
    }
}
