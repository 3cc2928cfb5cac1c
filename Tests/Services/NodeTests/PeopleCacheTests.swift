import Contracts
import LedgerCore
@testable import LedgerRuntime
@testable import NodeSupport
@testable import NodeTestSupport
import Testing
import Vault

/// Who works at members, among all who are on the ledger.
@Suite("People in memory", .features)
struct PeopleCacheTests {
    /// There may be millions of patients, so all people are scanned only once.
    @Test func staffListIsScannedOnceThenUpdatedIncrementally() throws {
        var random = SystemRandomNumberGenerator()
        let people = (0..<3).map { _ in Identifier(using: &random) }
        func write(_ person: Identifier, _ roles: Role...) -> StateWrite {
            var entry = WirePersonState()
            entry.roles = roles.map(\.rawValue)
            return StateWrite(key: StateKey.person(person).bytes, value: Wire.encode(entry))
        }
        let cache = PeopleCache()
        var looks = 0
        func staff() throws -> Set<Identifier> {
            try cache.all(.staff) {
                looks += 1
                return [people[0]]
            }
        }
        #expect(try staff() == [people[0]])
        cache.note([write(people[1], .nurse, .patient), write(people[2], .patient)])
        #expect(try staff() == [people[0], people[1]])
        cache.note([write(people[0])])
        #expect(try staff() == [people[1]] && looks == 1)
    }

    /// Unauthenticated callers can ask who may release escrowed keys.
    @Test func escrowReleasersAreCachedAndUpdatedIncrementally() throws {
        let owner = Identifier.random()
        let person = Identifier.random()
        let cache = PeopleCache()
        _ = try cache.all(.releasing) { [] }
        let steps: [(attribute: String, found: Set<Identifier>)] = [
            ("\(EscrowRelease.attribute(of: owner))=00", [person]), ("unit=a", []),
        ]
        for step in steps {
            var entry = WirePersonState()
            entry.attributes = [step.attribute]
            cache.note([StateWrite(key: StateKey.person(person).bytes, value: Wire.encode(entry))])
            let found = try cache.all(.releasing) { [owner] }
            #expect(found == step.found)
        }
    }
}
