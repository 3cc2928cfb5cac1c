import SQLite

/// The tables. A released migration never changes; a new one is added behind it.
///
/// Search rows exist only for resources that are not deleted. Their keys begin with type and
/// parameter and end with the resource, so that every clause is one or a few index seeks, and the
/// rows of an exact value come in the order of the resources. What rows a resource has also stands
/// packed in `resources.entries`: an update needs no search for the old rows, and a query tests its
/// remaining clauses on a candidate without looking into other tables. Texts and groups
/// stand only there. `dates` also holds numbers, as integers that sort alike.
enum IndexSchema {
    /// Migration n is recorded as the text "n".
    private static let migrations: [@Sendable (Database) throws -> Void] = [
        { try $0.execute(version1) },
        { db in
            try foldAnew(db)
            // Existing rows keep the extraction version of the release that wrote them.
            guard try db.integer(selectHeight) == nil else { return }
            try db.run(
                "INSERT OR REPLACE INTO meta (key, value) VALUES ('reading', ?)",
                [.integer(reading)])
        },
        { try $0.execute(version3) },
        { try $0.execute(version4) },
        foldAnew,
    ]

    /// Applies each missing migration in a transaction of its own.
    ///
    /// - Throws: `IndexError.newerVersion` if the database records an unknown migration.
    static func migrate(_ db: Database) throws {
        // The name and text are part of the file format, and `cairn verify` compares them.
        try db.execute(
            "CREATE TABLE IF NOT EXISTS grdb_migrations (identifier TEXT NOT NULL PRIMARY KEY)")
        let applied = try db.texts("SELECT identifier FROM grdb_migrations")
        let known = migrations.indices.map { String($0 + 1) }
        guard applied.allSatisfy(known.contains) else { throw IndexError.newerVersion }
        for (identifier, migration) in zip(known, migrations) where !applied.contains(identifier) {
            try db.transaction {
                try migration(db)
                try db.run("INSERT INTO grdb_migrations VALUES (?)", [.text(identifier)])
            }
        }
    }

    static let selectHeight = "SELECT value FROM meta WHERE key = 'applied_height'"

    /// The extraction version of search entries. Increase it when the extraction changes.
    static let reading: Int64 = 6

    /// Refolds stored strings after a change of `IndexText.fold`. Memory is bounded by SQLite's
    /// caches.
    @Sendable private static func foldAnew(_ db: Database) throws {
        try db.define("fold", argumentCount: 1) {
            IndexText.fold(String(decoding: $0.buffer(0), as: UTF8.self))
        }
        try db.execute("UPDATE strings SET folded = fold(value) WHERE folded <> fold(value)")
    }

    private static let version1 = """
        CREATE TABLE meta (key TEXT PRIMARY KEY NOT NULL, value) WITHOUT ROWID;
        CREATE TABLE names (
            id INTEGER PRIMARY KEY, kind INTEGER NOT NULL, text TEXT NOT NULL,
            UNIQUE (kind, text));
        CREATE TABLE resources (
            id INTEGER PRIMARY KEY,
            record BLOB NOT NULL UNIQUE,
            type INTEGER NOT NULL,
            fhir_id TEXT NOT NULL,
            version INTEGER NOT NULL,
            deleted INTEGER NOT NULL,
            last_updated INTEGER NOT NULL,
            locator BLOB NOT NULL,
            subject BLOB,
            created_height INTEGER NOT NULL,
            access BLOB NOT NULL,
            entries BLOB NOT NULL,
            UNIQUE (type, fhir_id));
        CREATE INDEX resources_in_order ON resources (type, deleted);
        CREATE INDEX resources_by_time ON resources (type, deleted, last_updated);
        CREATE INDEX resources_by_subject ON resources (subject, type) WHERE subject IS NOT NULL;
        CREATE TABLE versions (
            resource INTEGER NOT NULL,
            version INTEGER NOT NULL,
            method INTEGER NOT NULL,
            last_updated INTEGER NOT NULL,
            locator BLOB NOT NULL,
            height INTEGER NOT NULL,
            transaction_id BLOB NOT NULL,
            PRIMARY KEY (resource, version)) WITHOUT ROWID;
        CREATE TABLE tokens (
            type INTEGER NOT NULL, parameter INTEGER NOT NULL, system INTEGER NOT NULL,
            code TEXT NOT NULL, resource INTEGER NOT NULL,
            PRIMARY KEY (type, parameter, system, code, resource)) WITHOUT ROWID;
        CREATE TABLE token_systems (
            type INTEGER NOT NULL, parameter INTEGER NOT NULL, system INTEGER NOT NULL,
            PRIMARY KEY (type, parameter, system)) WITHOUT ROWID;
        CREATE TABLE strings (
            type INTEGER NOT NULL, parameter INTEGER NOT NULL, folded TEXT NOT NULL,
            resource INTEGER NOT NULL, value TEXT NOT NULL,
            PRIMARY KEY (type, parameter, folded, resource, value)) WITHOUT ROWID;
        CREATE TABLE dates (
            type INTEGER NOT NULL, parameter INTEGER NOT NULL, low INTEGER NOT NULL,
            high INTEGER NOT NULL, resource INTEGER NOT NULL,
            PRIMARY KEY (type, parameter, low, high, resource)) WITHOUT ROWID;
        CREATE INDEX dates_by_high ON dates (type, parameter, high);
        CREATE TABLE refs (
            type INTEGER NOT NULL, parameter INTEGER NOT NULL, target TEXT NOT NULL,
            target_type INTEGER NOT NULL, resource INTEGER NOT NULL,
            PRIMARY KEY (type, parameter, target, target_type, resource)) WITHOUT ROWID;
        CREATE TABLE rules (
            id INTEGER PRIMARY KEY,
            subject BLOB NOT NULL, audience BLOB NOT NULL, source BLOB NOT NULL,
            number INTEGER NOT NULL, forbids INTEGER NOT NULL, bytes BLOB NOT NULL);
        CREATE INDEX rules_by_source ON rules (source, subject);
        CREATE INDEX rules_that_forbid ON rules (forbids) WHERE forbids = 1;
        """

    /// Index for the rare records without a patient.
    private static let version3 = """
        CREATE INDEX resources_about_nobody ON resources (type)
            WHERE subject IS NULL AND deleted = 0;
        """

    /// Index for type-level and system-level history, ordered by time.
    private static let version4 = "CREATE INDEX versions_by_time ON versions (last_updated);"
}
