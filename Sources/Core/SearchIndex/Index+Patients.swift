package import Crypto
import GRDB
package import LedgerCore

/// What a patient is found by, and what is said of them.
package enum PatientEntry: Hashable, Sendable {
    /// The value of an identifier, without its system.
    case identifier(String)
    /// The locator of the newest version of a record that is not deleted.
    case record(Identifier)
}

extension Index {
    /// Hands over all that patients are found by and all that is said of them, as of one commit.
    package func forEachPatientEntry(
        _ visit: (_ patient: Identifier, _ entry: PatientEntry) throws -> Void
    ) throws {
        try read { db in
            if let type = try names.number(.type, "Patient", db),
                let parameter = try names.number(.parameter, "identifier", db)
            {
                let found = try Row.fetchCursor(
                    db,
                    sql: """
                        SELECT r.subject, t.code FROM tokens t JOIN resources r ON r.id = t.resource
                        WHERE t.type = ? AND t.parameter = ?
                        """, arguments: [type, parameter])
                while let row = try found.next() {
                    guard let patient = row.identifier(0) else { continue }
                    try visit(patient, .identifier(row[1]))
                }
            }
            let records = try Row.fetchCursor(
                db,
                sql: """
                    SELECT subject, locator FROM resources r
                    WHERE subject IS NOT NULL AND deleted = 0 AND \(try isListed(db))
                    """)
            while let row = try records.next() {
                guard let patient = row.identifier(0), let locator = row.identifier(1) else {
                    throw IndexError.malformed(table: "resources", row: 0)
                }
                try visit(patient, .record(locator))
            }
        }
    }

    /// What keys for an index elsewhere follow from: it changes with this one's own key, when
    /// records are erased. `nil` where there is no file of secrets.
    package var rootOfOtherIndices: SymmetricKey? {
        renewal.flatMap {
            Index.rootOfOtherIndices(secrets: $0.secrets.path, storageRootKey: $0.rootKey)
        }
    }

    /// The same without the index.
    package static func rootOfOtherIndices(
        secrets path: String, storageRootKey: SymmetricKey
    ) -> SymmetricKey? {
        IndexSecrets(path: path).read().map {
            IndexSecrets.Secret.key($0.next ?? $0.now, storageRootKey)
        }
    }
}
