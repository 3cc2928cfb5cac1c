import CairnKit
import SQLite

extension TermIndex {
    /// A draft that fails is deleted, so it needs no journal.
    private static let tables = """
        PRAGMA journal_mode = OFF;
        CREATE TABLE about (version TEXT, codes INTEGER, inactive INTEGER);
        CREATE TABLE concept (id INTEGER PRIMARY KEY, code TEXT UNIQUE, line TEXT);
        CREATE TABLE edge (parent TEXT, child TEXT, PRIMARY KEY (parent, child)) WITHOUT ROWID;
        CREATE TABLE drug (name TEXT, code TEXT, PRIMARY KEY (name, code)) WITHOUT ROWID;
        CREATE VIRTUAL TABLE search USING fts5(
            words, content = '', detail = none, columnsize = 0, prefix = '1 2 3',
            tokenize = "ascii tokenchars '._'");
        CREATE TEMP TABLE name (concept INTEGER, size INTEGER, words TEXT);
        CREATE VIRTUAL TABLE temp.vocabulary USING fts5vocab(main, search, row);
        """

    /// A name's rowid is its rank, then its concept. A search can so stop at its first matches.
    private static let ranking = """
        INSERT INTO search (rowid, words)
            SELECT (row_number() OVER (ORDER BY size, concept) << 32) + concept, words FROM name;
        INSERT INTO search (search) VALUES ('optimize');
        CREATE TABLE word AS SELECT term FROM vocabulary WHERE term >= 'a' ORDER BY doc DESC;
        """

    /// Writes a new index file from `TermEntry` lines.
    static func build(_ system: TermSystem, version: String?, lines: [UInt8], at path: String)
        throws
    {
        let connection = try DatabaseConnection(path: path)
        try connection.withDatabase { db in
            try db.execute(tables)
            try db.transaction { try fill(system, version: version, lines: lines, db) }
        }
        try connection.close()
    }

    private static func fill(_ system: TermSystem, version: String?, lines: [UInt8], _ db: Database)
        throws
    {
        var count = 0
        var inactive = 0
        for line in lines.split(separator: 0x0a) {
            count += 1
            guard let entry = TermEntry(line: line) else {
                throw NodeError(.badRequest, "line \(count) of the upload is not a concept")
            }
            try db.run(
                "INSERT OR IGNORE INTO concept VALUES (?, ?, ?)",
                [.int(count), .text(entry.code), .text(String(decoding: line, as: UTF8.self))])
            guard try db.changedRows == 1 else {
                throw NodeError(.badRequest, "the code \(entry.code.prefix(40)) occurs twice")
            }
            try index(entry, id: count, of: system, db)
            if !entry.isActive { inactive += 1 }
        }
        guard count > inactive else {
            throw NodeError(.badRequest, "the release has no active concept")
        }
        try db.run(
            "INSERT INTO about VALUES (?, ?, ?)",
            [version.map(SQLValue.text) ?? .null, .int(count), .int(inactive)])
        try db.execute(ranking)
    }

    private static func index(_ entry: TermEntry, id: Int, of system: TermSystem, _ db: Database)
        throws
    {
        for parent in entry.parents where parent != entry.code {
            try db.run(
                "INSERT OR IGNORE INTO edge VALUES (?, ?)", [.text(parent), .text(entry.code)])
        }
        let marks = entry.kinds.map { " _" + $0.rawValue }.joined()
        for name in entry.names {
            if system == .rxNorm, !entry.parents.isEmpty {
                try db.run(
                    "INSERT OR IGNORE INTO drug VALUES (?, ?)",
                    [.text(key(name)), .text(entry.code)])
            }
            guard entry.isActive, !marks.isEmpty else { continue }
            try db.run(
                "INSERT INTO name VALUES (?, ?, ?)",
                [.int(id), .int(name.utf8.count), .text(key(name) + marks)])
        }
    }

    static func key(_ name: String) -> String {
        Words.of(name).map { String(decoding: $0, as: UTF8.self) }.joined(separator: " ")
    }
}
