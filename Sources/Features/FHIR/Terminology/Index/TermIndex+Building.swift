import GRDB
import NodeSupport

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
        let queue = try DatabaseQueue(path: path)
        try queue.writeWithoutTransaction { try $0.execute(sql: tables) }
        try queue.write { db in
            var (count, inactive) = (0, 0)
            for line in lines.split(separator: 0x0a) {
                count += 1
                guard let entry = TermEntry(line: line) else {
                    throw NodeError(.badRequest, "line \(count) of the upload is not a concept")
                }
                try db.cachedStatement(sql: "INSERT OR IGNORE INTO concept VALUES (?, ?, ?)")
                    .execute(arguments: [count, entry.code, String(decoding: line, as: UTF8.self)])
                guard db.changesCount == 1 else {
                    throw NodeError(.badRequest, "the code \(entry.code.prefix(40)) occurs twice")
                }
                try index(entry, id: count, of: system, db)
                if !entry.isActive { inactive += 1 }
            }
            guard count > inactive else {
                throw NodeError(.badRequest, "the release has no active concept")
            }
            try db.execute(
                sql: "INSERT INTO about VALUES (?, ?, ?)", arguments: [version, count, inactive])
            try db.execute(sql: ranking)
        }
        try queue.close()
    }

    private static func index(_ entry: TermEntry, id: Int, of system: TermSystem, _ db: Database)
        throws
    {
        for parent in entry.parents where parent != entry.code {
            try db.cachedStatement(sql: "INSERT OR IGNORE INTO edge VALUES (?, ?)")
                .execute(arguments: [parent, entry.code])
        }
        let marks = entry.kinds.map { " _" + $0.rawValue }.joined()
        for name in entry.names {
            if system == .rxNorm, !entry.parents.isEmpty {
                try db.cachedStatement(sql: "INSERT OR IGNORE INTO drug VALUES (?, ?)")
                    .execute(arguments: [key(name), entry.code])
            }
            guard entry.isActive, !marks.isEmpty else { continue }
            try db.cachedStatement(sql: "INSERT INTO name VALUES (?, ?, ?)")
                .execute(arguments: [id, name.utf8.count, key(name) + marks])
        }
    }

    static func key(_ name: String) -> String {
        Words.of(name).map { String(decoding: $0, as: UTF8.self) }.joined(separator: " ")
    }
}
