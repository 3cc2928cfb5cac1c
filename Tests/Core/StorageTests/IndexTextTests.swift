import LedgerCore
import SQLite
@testable import SearchIndex
import Testing

/// Names are found by the letters that people can type.
@Suite struct IndexTextTests {
    @Test(
        arguments: [
            ("MÜLLER", "muller"), ("Zoe\u{301}", "zoe"), ("WAŁĘSA", "walesa"),
            ("Sørensen", "sorensen"), ("Đào", "dao"), ("Guðrún Þóra", "gudrun thora"),
            ("Ħamrun", "hamrun"), ("Işık", "isik"), ("Ŧ", "t"), ("Groß", "gross"),
            ("Ægir", "aegir"), ("Œuvre", "oeuvre"),
        ])
    func foldsToPlainLetters(_ text: String, _ folded: String) {
        #expect(IndexText.fold(text) == folded)
        #expect(IndexText.fold(folded) == folded)
    }

    /// An index of patients with these names.
    private static func index(_ folder: TestFolder, _ names: [String]) throws -> Index {
        let index = try Index.open(in: folder)
        var fixture = IndexFixture(seed: 31)
        var batch = IndexBatch(appliedHeight: 1)
        for name in names {
            var version = fixture.version(of: nil)
            version.type = "Patient"
            version.entries = [SearchEntry("name", .string(name))]
            batch.versions.append(version)
        }
        try index.apply(batch)
        return index
    }

    /// The names that match, which the index and a look at each resource must agree on.
    private static func find(_ match: StringMatch, _ index: Index) throws -> [String] {
        let clause = IndexClause.string(parameter: "name", anyOf: [match])
        let found = try index.find(IndexQuery(type: "Patient", clauses: [clause])).rows
        let all = try index.find(IndexQuery(type: "Patient")).rows
        #expect(try all.filter { try index.holds([clause], for: $0.record) } == found)
        return try found.flatMap { try index.entries($0.record) }.compactMap { entry in
            guard case .string(let name) = entry.value else { return nil }
            return name
        }
    }

    @Test func plainLettersFindAllOthers() throws {
        let folder = TestFolder()
        let index = try Self.index(folder, ["Wałęsa", "Walesa", "Groß", "Gross", "Sørensen"])
        for name in ["walesa", "WAŁĘSA"] {
            #expect(try Self.find(.prefix(name), index) == ["Wałęsa", "Walesa"])
        }
        for part in ["ss", "ß"] {
            #expect(try Self.find(.contains(part), index) == ["Groß", "Gross"])
        }
        #expect(try Self.find(.prefix("sorensen"), index) == ["Sørensen"])
        #expect(try Self.find(.exact("Groß"), index) == ["Groß"])
    }

    /// Deleting the rows must use the same bytes as inserting them did.
    @Test func aNameWithANulCharacterIsFoundAndErased() throws {
        let folder = TestFolder()
        let index = try Self.index(folder, ["Ab\0c", "Ab"])
        #expect(try Self.find(.exact("Ab\0c"), index) == ["Ab\0c"])
        try index.erase(index.find(IndexQuery(type: "Patient")).rows.map(\.record))
        #expect(try index.read { try $0.integer("SELECT count(*) FROM recent_keys") } == 0)
    }

    @Test func anIndexWithAnUnknownMigrationIsRefused() throws {
        let folder = TestFolder()
        let index = try Self.index(folder, [])
        try index.write { try $0.execute("INSERT INTO grdb_migrations VALUES ('999')") }
        try index.close()
        #expect(throws: IndexError.newerVersion) { try Index.open(in: folder) }
    }
}
