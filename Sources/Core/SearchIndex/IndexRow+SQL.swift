import LedgerCore
import SQLite

extension IndexRow {
    static let columns = """
        r.id, r.record, r.type, r.fhir_id, r.version, r.deleted, r.last_updated, r.locator,
        r.subject, r.created_height, r.access
        """
    static let select = "SELECT \(columns) FROM resources r "
    static let byRecord = select + "WHERE r.record = ?"
    static let byFHIRID = select + "WHERE r.type = ? AND r.fhir_id = ?"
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
            record: record, type: type, fhirId: row.text(3),
            version: UInt64(bitPattern: row.integer(4)), lastUpdatedMs: row.integer(6),
            locator: locator, subject: row.identifier(8), isDeleted: deleted == 1,
            createdHeight: UInt64(bitPattern: row.integer(9)), access: row.bytes(10))
    }
}

extension IndexVersionRow {
    static let columns = """
        r.id, r.record, r.type, r.fhir_id, v.version, v.method, v.last_updated, v.locator,
        v.height, v.transaction_id
        """
    static let select =
        "SELECT \(columns) FROM resources r JOIN versions v ON v.resource = r.id WHERE "
    static let typeColumn = 2

    init(_ row: Row, type: String) throws {
        guard let record = row.identifier(1), let locator = row.identifier(7),
            let method = UInt8(exactly: row.integer(5)).flatMap(VersionMethod.init),
            let transaction = Digest(row.buffer(9))
        else { throw IndexError.malformed(table: "versions", row: row.integer(0)) }
        self.init(
            record: record, type: type, fhirId: row.text(3),
            version: UInt64(bitPattern: row.integer(4)), method: method,
            lastUpdatedMs: row.integer(6), locator: locator,
            height: UInt64(bitPattern: row.integer(8)), transaction: transaction)
    }
}

extension Row {
    /// The 16-byte identifier in a column; `nil` for NULL or another length.
    func identifier(_ column: Int) -> Identifier? { Identifier(raw: buffer(column)) }
}

extension SQLValue {
    /// The 16 bytes, or NULL.
    static func identifier(_ id: Identifier?) -> SQLValue { id.map { .blob($0.bytes) } ?? .null }
}
