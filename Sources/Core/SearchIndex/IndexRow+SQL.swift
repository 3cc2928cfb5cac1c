import LedgerCore
import SQLite

extension IndexRow {
    static let columns = """
        r.id, r.record, r.type, r.fhir_id, r.version, r.deleted, r.last_updated, r.locator,
        r.subject, r.created_height, r.access
        """
    static let select = "SELECT \(columns) FROM resources r "
    static let byRecord = select + Postings.ofRecord
    static let byFHIRID = select + Postings.ofFHIRID
    /// Takes a JSON array of row ids.
    static let among = "r.id IN (SELECT value FROM json_each(?))"
    static let idColumn = 0
    static let typeColumn = 2
    /// The column after `columns`, in queries that select the entries.
    static let entriesColumn = 11

    init(_ row: Row, type: String) throws {
        let deleted = row.integer(5)
        guard let record = row.identifier(1), let locator = row.identifier(7),
            (0...1).contains(deleted)
        else { throw IndexError.malformed(table: "resources", row: row.integer(Self.idColumn)) }
        self.init(
            record: record, type: type, fhirId: row.fhirId,
            version: UInt64(bitPattern: row.integer(4)), lastUpdatedMs: row.integer(6),
            locator: locator, subject: row.identifier(8), isDeleted: deleted == 1,
            createdHeight: UInt64(bitPattern: row.integer(9)), access: row.bytes(10))
    }
}

extension IndexVersionRow {
    static let typeColumn = 2

    /// Selects the newest and the earlier versions that meet a condition. It stands twice in the
    /// statement, so its parameters must be numbered. An `ORDER BY` may follow, and name `id`,
    /// `version`, `last_updated`, `locator` and `height`.
    ///
    /// - Parameter condition: on the resource `r`, and on the version whose table's alias it is
    ///   given.
    static func select(where condition: (String) -> String) -> String {
        func select(_ alias: String, id: String, from tables: String) -> String {
            """
            SELECT \(id) AS id, r.record, r.type, r.fhir_id, \(alias).version AS version,
                \(alias).method, \(alias).last_updated AS last_updated, \(alias).locator AS locator,
                \(alias).height AS height,
                (SELECT t.id FROM transactions t WHERE t.number = \(alias).transaction_number)
            FROM \(tables) WHERE \(condition(alias))
            """
        }
        let earlier = "resources r CROSS JOIN earlier_versions v ON r.id = v.resource"
        return select("r", id: "r.id", from: "resources r") + " UNION ALL "
            + select("v", id: "v.resource", from: earlier)
    }

    init(_ row: Row, type: String) throws {
        guard let record = row.identifier(1), let locator = row.identifier(7),
            let method = UInt8(exactly: row.integer(5)).flatMap(VersionMethod.init),
            let transaction = Digest(row.buffer(9))
        else { throw IndexError.malformed(table: "versions", row: row.integer(0)) }
        self.init(
            record: record, type: type, fhirId: row.fhirId,
            version: UInt64(bitPattern: row.integer(4)), method: method,
            lastUpdatedMs: row.integer(6), locator: locator,
            height: UInt64(bitPattern: row.integer(8)), transaction: transaction)
    }
}

/// Finds rows of `resources` by their ids.
extension Postings {
    /// A key may stand for a record id or for another resource's FHIR id, so the row is checked.
    static let ofRecord = "WHERE r.id = ? AND r.record = ?"
    static let ofFHIRID = "WHERE r.id = ? AND ifnull(r.fhir_id = ?, 1)"

    /// - Parameter sql: a select that ends with `ofRecord`.
    func row<Result>(_ sql: String, record: Identifier, read: (Row) throws -> Result) throws
        -> Result?
    {
        try first(.record(record)) {
            try db.first(sql, [.integer($0), .identifier(record)], read: read)
        }
    }

    /// - Parameter sql: a select that ends with `ofFHIRID`.
    func row<Result>(_ sql: String, type: Int64, fhirId: String, read: (Row) throws -> Result)
        throws -> Result?
    {
        try first(.fhirId(fhirId, type: type)) {
            try db.first(sql, [.integer($0), .text(fhirId)], read: read)
        }
    }

    /// The first result for the resources of the keys with a prefix.
    func first<Result>(_ prefix: PostingKey, _ read: (Int64) throws -> Result?) throws -> Result? {
        var result: Result?
        try forEach(KeyScan(prefix)) { key in
            result = try read(key.resource)
            return result == nil
        }
        return result
    }
}

extension Row {
    /// The 16-byte identifier in a column; `nil` for NULL or another length.
    func identifier(_ column: Int) -> Identifier? { Identifier(raw: buffer(column)) }

    /// The FHIR id of a row that begins like `IndexRow.columns`, unless it is the record id.
    var chosenFHIRId: String? { isNull(3) ? nil : text(3) }

    var fhirId: String { chosenFHIRId ?? identifier(1)?.description ?? "" }

    /// The bytes of `PackedEntries`, from a column `entries` in a row that begins with its id.
    func packedEntries(_ column: Int) throws -> [UInt8] {
        guard let entries = EntryCompression.decompress(buffer(column)) else {
            throw IndexError.malformed(table: "resources", row: integer(IndexRow.idColumn))
        }
        return entries
    }
}

extension SQLValue {
    /// The 16 bytes, or NULL.
    static func identifier(_ id: Identifier?) -> SQLValue { id.map { .blob($0.bytes) } ?? .null }
}
