@testable import AccessPolicy
import ChainStore
import Contracts
import LedgerCore
@testable import LedgerRuntime
@testable import NodeTestSupport
@testable import RecordStore
import StandardContracts
import Testing

/// The shares that a node has in memory.
@Suite("Shares in memory", .features)
struct ShareTableTests {
    /// The block that has it came a moment before: its end is reported there as any other's.
    @Test func shareAlreadyOnTheLedgerIsNotKeptAsProvisional() throws {
        var random = SystemRandomNumberGenerator()
        let member = Identifier(using: &random)
        let id = Digest.sha256([1])
        let store = MemoryLedgerStore()
        let ledger = LedgerState(store: store, contracts: .standard)
        let table = try ShareTable(ledger, member: member)
        var share = WireShareState()
        share.custodian = Identifier(using: &random).bytes.field
        share.grantee = member.bytes.field
        share.sinceMs = 2
        let row = LedgerRow(.state, StateKey.share(id).bytes, Wire.encode(share))
        try store.load([row], head: nil)
        var expected = share
        expected.sinceMs = 1
        table.expect(expected, id)
        #expect(ledger.provisional[id] == nil)
        #expect(table.share(id) == share)
    }

    /// Where a message has no room for all, each has its turn, and an emergency waits for none.
    @Test func sharesTakeTurns() throws {
        var random = SystemRandomNumberGenerator()
        let member = Identifier(using: &random)
        let custodian = Identifier(using: &random)
        let table = try ShareTable(
            LedgerState(store: MemoryLedgerStore(), contracts: .standard), member: member)
        var share = WireShareState()
        share.custodian = custodian.bytes.field
        share.grantee = member.bytes.field
        share.handles = [custodian.bytes.field]
        let ids = (0..<10_000).map { Digest.sha256(Array("\($0)".utf8)) }
        for id in ids { table.expect(share, id) }
        var seen: Set<Digest> = []
        for turn in 0..<3 {
            let named = table.had(from: custodian, first: [ids[7]], atMs: UInt64(turn) * 2_000)
            #expect(named.first?.id == ids[7] && named.count <= ShareTable.togetherMax)
            seen.formUnion(named.map(\.id))
        }
        #expect(seen == Set(ids))
        for id in ids { table.drop(id) }
        #expect(!table.mayHaveCopies)
    }

    /// Whoever names one share again and again has this node look at it once.
    @Test func repeatedSharesInAProgressListAreDeduplicated() {
        var one = WireShareProgress()
        one.share = Digest.sha256([1]).bytes.field
        var other = one
        other.share = Digest.sha256([2]).bytes.field
        var list = WireShareProgressList()
        list.shares = [other] + Array(repeating: one, count: 100_000) + [other]
        list.nameOnce()
        #expect(list.shares == [other, one])
    }

    /// A guardian signs a consent while their guardianship is being checked.
    @Test func guardianChangeDuringACheckTriggersAnother() throws {
        var random = SystemRandomNumberGenerator()
        let patient = Identifier(using: &random)
        let changes = PatientChanges()
        changes.noteGuardian(of: patient)
        let change = try #require(changes.guarded[patient])
        changes.noteGuardian(of: patient)
        changes.settle(patient, change)
        let next = try #require(changes.guarded[patient])
        changes.settle(patient, next)
        #expect(changes.guarded.isEmpty)
    }
}
