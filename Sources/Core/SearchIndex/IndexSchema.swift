import SQLite

/// The tables. A released migration never changes; a new one is added behind it.
///
/// Each table grows at its end or stays small, so that a write touches few pages. All that is found
/// by a value, even by an id, is in the `Postings`. What entries a resource has also stands packed
/// in `resources.entries`: an update needs no search for the old keys, and a query tests its
/// remaining clauses on a candidate without other reads. Texts and groups stand only there.
enum IndexSchema {
    /// Each is recorded by its identifier.
    private static let migrations = [
        (identifier: "6", sql: version6), (identifier: "7", sql: version7),
    ]
    /// The migrations of releases up to 0.7.0, whose tables `IndexConversion` replaces.
    static let earlierMigrations: Set<String> = ["1", "2", "3", "4", "5"]

    /// Applies each missing migration in a transaction of its own.
    ///
    /// - Throws: `IndexError.newerVersion` if the database records an unknown migration.
    static func migrate(_ db: Database) throws {
        // The name and text are part of the file format, and `cairn verify` compares them.
        try db.execute(
            "CREATE TABLE IF NOT EXISTS grdb_migrations (identifier TEXT NOT NULL PRIMARY KEY)")
        let applied = try appliedMigrations(db)
        guard applied.isSubset(of: migrations.map(\.identifier)) else {
            throw IndexError.newerVersion
        }
        for (identifier, sql) in migrations where !applied.contains(identifier) {
            try db.transaction {
                try db.execute(sql)
                try db.run("INSERT INTO grdb_migrations VALUES (?)", [.text(identifier)])
                // Existing rows keep the extraction version of the release that wrote them.
                guard applied.isEmpty else { return }
                try db.run("INSERT OR IGNORE INTO meta VALUES ('reading', ?)", [.integer(reading)])
            }
        }
    }

    static func appliedMigrations(_ db: Database) throws -> Set<String> {
        guard try db.integer("SELECT 1 FROM sqlite_master WHERE name = 'grdb_migrations'") != nil
        else { return [] }
        return Set(try db.texts("SELECT identifier FROM grdb_migrations"))
    }

    static let selectHeight = "SELECT value FROM meta WHERE key = 'applied_height'"

    /// The extraction version of search entries. Increase it when the extraction changes.
    static let reading: Int64 = 9

    /// `fhir_id` is NULL where it is the record id in hexadecimal. A resource's row holds its
    /// newest version, and `earlier_versions` the others.
    private static let version6 = """
        CREATE TABLE meta (key TEXT PRIMARY KEY NOT NULL, value) WITHOUT ROWID;
        CREATE TABLE names (
            id INTEGER PRIMARY KEY, kind INTEGER NOT NULL, text TEXT NOT NULL,
            UNIQUE (kind, text));
        CREATE TABLE resources (
            id INTEGER PRIMARY KEY,
            record BLOB NOT NULL,
            type INTEGER NOT NULL,
            fhir_id TEXT,
            version INTEGER NOT NULL,
            deleted INTEGER NOT NULL,
            last_updated INTEGER NOT NULL,
            locator BLOB NOT NULL,
            subject BLOB,
            created_height INTEGER NOT NULL,
            access BLOB NOT NULL,
            method INTEGER NOT NULL,
            height INTEGER NOT NULL,
            transaction_number INTEGER NOT NULL,
            entries BLOB NOT NULL);
        CREATE INDEX resources_in_order ON resources (type, deleted);
        CREATE INDEX resources_by_time ON resources (type, deleted, last_updated);
        CREATE INDEX resources_in_history ON resources (last_updated);
        CREATE INDEX resources_about_nobody ON resources (type)
            WHERE subject IS NULL AND deleted = 0;
        CREATE TABLE earlier_versions (
            resource INTEGER NOT NULL,
            version INTEGER NOT NULL,
            method INTEGER NOT NULL,
            last_updated INTEGER NOT NULL,
            locator BLOB NOT NULL,
            height INTEGER NOT NULL,
            transaction_number INTEGER NOT NULL,
            PRIMARY KEY (resource, version)) WITHOUT ROWID;
        CREATE INDEX earlier_versions_in_history ON earlier_versions (last_updated);
        CREATE TABLE transactions (
            number INTEGER PRIMARY KEY, id BLOB NOT NULL, versions INTEGER NOT NULL);
        CREATE TABLE recent_keys (key BLOB PRIMARY KEY NOT NULL) WITHOUT ROWID;
        CREATE TABLE levels (
            level INTEGER PRIMARY KEY, count INTEGER NOT NULL, slice_end BLOB NOT NULL);
        CREATE TABLE fences (
            level INTEGER NOT NULL, last BLOB NOT NULL, block INTEGER NOT NULL,
            PRIMARY KEY (level, last)) WITHOUT ROWID;
        CREATE TABLE blocks (id INTEGER PRIMARY KEY, keys BLOB NOT NULL);
        CREATE TABLE token_systems (
            type INTEGER NOT NULL, parameter INTEGER NOT NULL, system INTEGER NOT NULL,
            PRIMARY KEY (type, parameter, system)) WITHOUT ROWID;
        CREATE TABLE rules (
            id INTEGER PRIMARY KEY,
            subject BLOB NOT NULL, audience BLOB NOT NULL, source BLOB NOT NULL,
            number INTEGER NOT NULL, forbids INTEGER NOT NULL, bytes BLOB NOT NULL);
        CREATE INDEX rules_by_source ON rules (source, subject);
        CREATE INDEX rules_that_forbid ON rules (forbids) WHERE forbids = 1;
        """

    /// Lets `Index.revised` skip the records that were written only once, such as imported ones.
    private static let version7 = """
        CREATE INDEX resources_revised ON resources (type, deleted, last_updated) WHERE version > 1;
        """
}
