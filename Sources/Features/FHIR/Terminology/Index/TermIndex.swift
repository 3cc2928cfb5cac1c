import SQLite

/// One imported terminology: an SQLite file that never changes once it is built.
final class TermIndex: Sendable {
    /// Names that a search reads for ranking, shortest first.
    private static let candidatesMax = 60
    /// Corrections that are tried for one word, most frequent first.
    private static let correctionsMax = 16
    /// Prefixes up to this length have an index of their own.
    private static let indexedPrefixMax = 3

    let system: TermSystem
    let summary: ImportedTerminology
    private let connection: DatabaseConnection
    private let vocabulary: [Words.Word]
    private let bySound: [Words.Word: [Words.Word]]

    init(_ system: TermSystem, path: String) throws {
        self.system = system
        connection = try DatabaseConnection(path: path, isReadOnly: true)
        (summary, vocabulary) = try connection.withDatabase { db in
            let summary = ImportedTerminology(
                name: system.title, system: system.rawValue,
                version: try db.texts("SELECT version FROM about WHERE version NOTNULL").first,
                codes: Int(try db.integer("SELECT codes FROM about") ?? 0),
                inactive: Int(try db.integer("SELECT inactive FROM about") ?? 0))
            return (summary, try db.all("SELECT term FROM word ORDER BY rowid") { $0.bytes(0) })
        }
        bySound = Dictionary(grouping: vocabulary, by: Words.sound)
    }

    func entry(_ code: String) throws -> TermEntry? { try entries("code = ?", [.text(code)]).first }

    /// Whether it is a LOINC code of a kind, such as answers, whose file was not imported.
    func lacksTable(for code: String) throws -> Bool {
        guard system == .loinc, let kind = LOINC.prefix(of: code), !kind.isEmpty else {
            return false
        }
        return try entries("code > ? AND code < ? LIMIT 1", [.text(kind), .text(kind + "~")])
            .isEmpty
    }

    /// The RxNorm concepts with exactly this name.
    func drugs(named name: String) throws -> [TermEntry] {
        try entries("code IN (SELECT code FROM drug WHERE name = ?)", [.text(Self.key(name))])
    }

    /// A concept and all above it.
    func ancestors(of code: String) throws -> [TermEntry] {
        var pending = [code]
        var seen = Set<String>()
        var found = [TermEntry]()
        while let next = pending.popLast() {
            guard seen.insert(next).inserted, let entry = try entry(next) else { continue }
            found.append(entry)
            pending += entry.parents
        }
        return found
    }

    func children(of code: String) throws -> [TermEntry] {
        try entries("code IN (SELECT child FROM edge WHERE parent = ?)", [.text(code)])
    }

    /// A code and all below it; `nil` if they are more than `limit`.
    func descendants(of code: String, atMost limit: Int) throws -> [String]? {
        let codes = try strings(
            """
            WITH RECURSIVE below (code) AS (
                VALUES (?) UNION SELECT child FROM edge JOIN below ON parent = code LIMIT ?)
            SELECT code FROM below
            """, [.text(code), .int(limit + 1)])
        return codes.count > limit ? nil : codes
    }

    /// Active concepts whose code starts with the query, or that have a name with all its words.
    func candidates(_ query: TermQuery, _ kind: TermKind) throws -> [TermEntry] {
        guard system.kinds.contains(kind) else { return [] }
        var found: [TermEntry] = []
        if let code = query.code {
            found = try entries(
                "code >= ? AND code < ? ORDER BY code LIMIT ?",
                [.text(code), .text(code + "~"), .int(Self.candidatesMax)])
        }
        let groups = query.words.map { "(" + spellings($0, edits: query.edits(in: $0)) + ")" }
        let pattern = (groups + ["_" + kind.rawValue]).joined(separator: " AND ")
        found += try entries(
            "id IN (SELECT rowid & 0xffffffff FROM search(?) ORDER BY rowid LIMIT ?)",
            [.text(pattern), .int(Self.candidatesMax)])
        return found.filter { $0.isActive && $0.kinds.contains(kind) }
    }

    /// An FTS5 expression for a word and its corrections. Words contain no quotation marks.
    private func spellings(_ typed: Words.Word, edits: Int) -> String {
        func quoted(_ word: Words.Word) -> String { "\"\(String(decoding: word, as: UTF8.self))\"" }
        var terms = [quoted(typed) + "*"]
        // FTS5 reads all matches of a prefix before it gives the first, but streams a word's.
        if typed.count > Self.indexedPrefixMax, !Words.isDigit(typed[0]) {
            let whole = vocabulary.filter { $0.starts(with: typed) }
            if (1...Self.correctionsMax).contains(whole.count) {
                terms = [whole.map(quoted).joined(separator: " OR ")]
            }
        }
        // A word that is spelt right stays: "hypotension" must not become "hypertension".
        guard edits > 0, !vocabulary.contains(typed) else { return terms[0] }
        let alike = bySound[Words.sound(of: typed), default: []].prefix(Self.correctionsMax)
        terms += alike.map { quoted($0) + "*" }
        // A short word is one edit away from so many words that they would crowd out the
        // sound-alikes.
        if edits == 1, !alike.isEmpty { return terms.joined(separator: " OR ") }
        for word in vocabulary where Words.starts(word, with: typed, edits: edits) {
            terms.append(quoted(word))
            if terms.count > Self.correctionsMax { break }
        }
        return terms.joined(separator: " OR ")
    }

    private func entries(_ condition: String, _ values: [SQLValue]) throws -> [TermEntry] {
        try strings("SELECT line FROM concept WHERE " + condition, values).compactMap {
            TermEntry(line: ArraySlice($0.utf8))
        }
    }

    private func strings(_ sql: String, _ values: [SQLValue]) throws -> [String] {
        try connection.withDatabase { try $0.texts(sql, values) }
    }
}

extension TermSystem {
    /// The fields that it has concepts for.
    var kinds: [TermKind] {
        switch self {
        case .icd10CM: [.diagnosis]
        case .rxNorm: [.medicine, .allergen]
        case .loinc: [.test]
        case .snomed: [.diagnosis, .medicine, .allergen]
        }
    }
}
