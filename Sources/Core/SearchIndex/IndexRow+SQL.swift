import Foundation
import GRDB
import LedgerCore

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

    init(_ row: some Columns, type: String) throws {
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
        let id: Int64 = row[0]
        guard let record = row.identifier(1), let locator = row.identifier(7),
            let method = UInt8(exactly: row[5] as Int64).flatMap(VersionMethod.init),
            let transaction = Digest(row[9] as Data)
        else { throw IndexError.malformed(table: "versions", row: id) }
        self.init(
            record: record, type: type, fhirId: row[3],
            version: UInt64(bitPattern: row[4] as Int64), method: method, lastUpdatedMs: row[6],
            locator: locator, height: UInt64(bitPattern: row[8] as Int64),
            transaction: transaction)
    }
}

/// A result row, of GRDB or of a `RawStatement`.
protocol Columns {
    func integer(_ column: Int) -> Int64
    func text(_ column: Int) -> String
    func bytes(_ column: Int) -> [UInt8]
    /// The 16-byte identifier in a column; `nil` for NULL or another length.
    func identifier(_ column: Int) -> Identifier?
}

extension Row: Columns {
    func integer(_ column: Int) -> Int64 { self[column] }

    func text(_ column: Int) -> String { self[column] }

    func bytes(_ column: Int) -> [UInt8] { [UInt8](self[column] as Data) }

    func identifier(_ column: Int) -> Identifier? {
        try? withUnsafeData(atIndex: column) { data in
            data?.withUnsafeBytes { Identifier(raw: $0) }
        }
    }
}
