import LedgerCore
import SQLite
@testable import SearchIndex
import TestSupport
import Testing

/// Rules about who may see a subject's records.
@Suite struct IndexRulesTests {
    /// Each person stays in the table exactly until their rule is removed.
    @Test func removingAllRulesLeavesNoRows() throws {
        var random = TestSupport.SeededGenerator(announcing: #function)
        let folder = TestFolder()
        let index = try Index.open(directory: folder.path, storageRootKey: Index.testKey)
        let subject = Identifier(using: &random)
        let people = (0..<40).map { _ in Identifier(using: &random) }
        let sources = people.map { Digest.sha256($0.bytes) }
        try index.setRules(
            zip(people, sources).map { person, source in
                SourcedRules(
                    from: source, about: subject,
                    [StoredRule(for: person, forbids: false, bytes: person.bytes)])
            })
        for (number, source) in sources.enumerated() {
            for (place, person) in people.enumerated() {
                let found = try index.rules(of: subject, for: [person])
                #expect(found.map(\.bytes) == (place < number ? [] : [person.bytes]))
            }
            try index.removeRules(from: source)
        }
        #expect(try index.read { try $0.integer("SELECT count(*) FROM rules") } == 0)
    }

    /// Every start sets all rules again.
    @Test func unchangedRulesAreNotRewritten() throws {
        var random = TestSupport.SeededGenerator(announcing: #function)
        let folder = TestFolder()
        let index = try Index.open(directory: folder.path, storageRootKey: Index.testKey)
        let subject = Identifier(using: &random)
        let person = Identifier(using: &random)
        var sourced = SourcedRules(
            from: .sha256([1]), about: subject,
            [
                StoredRule(for: nil, forbids: true, bytes: [1]),
                StoredRule(for: person, forbids: false, bytes: [2]),
            ])
        func written() throws -> Int64? {
            try index.writer?.withDatabase { try $0.integer("SELECT total_changes()") }
        }
        try index.setRules([sourced])
        let first = try written()
        try index.setRules([sourced])
        #expect(try written() == first)
        sourced.rules.removeFirst()
        try index.setRules([sourced])
        #expect(try written() != first)
        #expect(try index.rules(of: subject, for: [person]).map(\.bytes) == [[2]])
    }
}
