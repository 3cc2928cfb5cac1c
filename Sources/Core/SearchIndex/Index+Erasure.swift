package import Crypto
import Foundation
import Glibc
package import LedgerCore
import SQLite
import Synchronization

extension Index {
    /// Deletes every row of the given records, and all traces of them in the files.
    ///
    /// Older copies of the files would still decrypt, so every page is rewritten under a new key,
    /// while reads and writes go on. Idempotent, also after a crash. Blocking.
    ///
    /// - Throws: `IndexError.full` if the disk has no room for the rewrite. The rows are deleted by
    ///   then, and the next call does the rest.
    package func erase(_ records: [Identifier]) throws {
        try erase(records, freeBytes: Index.freeBytes(at:))
    }

    /// - Parameter freeBytes: returns the free space on a folder's disk.
    func erase(_ records: [Identifier], freeBytes: (_ folder: String) -> Int?) throws {
        let writer = try requireWriter()
        try write { db in
            // Nothing was indexed yet.
            guard let height = try db.integer(IndexSchema.selectHeight) else { return }
            var batch = IndexBatch(appliedHeight: UInt64(clamping: height))
            batch.erased = records
            var writer = try IndexWriter(db, self)
            try writer.apply(batch)
        }
        try IndexError.naming {
            // No snapshot with the erased rows may be spilled under the new key.
            readers.drain()
            if try look(names.hasUnusedSystems) {
                // The number of a deleted name may be reused.
                try readers.whilePaused { try writer.withDatabase(names.removeUnusedSystems) }
            }
            try writeAnew(writer, freeBytes)
        }
    }

    /// Rotates the page key to one derived from another storage root key. Pages are rewritten as
    /// after an erasure. Blocking.
    package func renew(storageRootKey: SymmetricKey) throws {
        guard let writer else { return }
        try IndexError.naming { try writeAnew(writer, Index.freeBytes(at:), under: storageRootKey) }
    }

    static func freeBytes(at folder: String) -> Int? {
        var status = statvfs()
        guard statvfs(folder, &status) == 0 else { return nil }
        return Int(status.f_bavail) * Int(status.f_frsize)
    }

    /// Rewrites every page in place under a new key, and destroys the old one.
    private func writeAnew(
        _ writer: DatabaseConnection, _ freeBytes: (_ folder: String) -> Int?,
        under storageRootKey: SymmetricKey? = nil
    ) throws {
        try pages.flush()
        let step = min(pages.table.withLock { $0.count } * Page.size, IndexLimits.rewriteBytes)
        guard freeBytes(pages.directory) ?? .max >= step + IndexLimits.sparedBytes else {
            throw IndexError.full
        }
        let write = { [renewal, pages, readers] in
            if let storageRootKey { renewal?.follow(storageRootKey) }
            try renewal?.begin()
            try pages.rewriteAll()
            // Running statements may have temporary files under the old key.
            readers.drain()
            writer.withDatabase { _ in }
            try renewal?.end()
        }
        if let renewal { try renewal.alone(write) } else { try write() }
    }

    /// The newest versions of all records of a subject, also of deleted ones.
    ///
    /// - Parameter type: these alone; `nil`: all.
    package func records(
        ofSubject subject: Identifier, type: String? = nil
    ) throws -> [IndexRow] {
        guard writer != nil else { return [] }
        // The decision about a moved record's file asks this from within a query.
        return try look { db in
            var scan = try listedRecords(of: subject, db)
            if let type {
                guard type != Index.unlistedType, let number = try names.number(.type, type, db)
                else { return [] }
                scan = KeyScan(PostingKey.subject(subject).name(number))
            }
            return try resources(Postings(db).resources([scan]), db)
        }
    }

    /// The first undeleted records of a type that have no patient, in creation order.
    package func records(aboutNobody type: String, limit: Int) throws -> [IndexRow] {
        try read { db in
            guard let number = try names.number(.type, type, db) else { return [] }
            return try db.all(
                IndexRow.select + """
                    INDEXED BY resources_about_nobody
                    WHERE r.type = ? AND r.subject IS NULL AND r.deleted = 0 ORDER BY r.id LIMIT ?
                    """, [.integer(number), .int(limit)]
            ) { try IndexRow($0, type: type) }
        }
    }

    /// Up to `limit` subjects after `subject`, in byte order.
    package func subjects(after subject: Identifier?, limit: Int) throws -> [Identifier] {
        try read { db in
            var subjects = [Identifier]()
            var scan = KeyScan(PostingKey(.subject))
            if let subject { scan.lower = PostingKey.subject(subject).end }
            try Postings(db).forEachSorted(scan) { key in
                var reader = KeyReader(key, after: 1)
                guard let found = reader.identifier(), found != subjects.last else { return true }
                guard subjects.count < limit else { return false }
                subjects.append(found)
                return true
            }
            return subjects
        }
    }

    /// How many records of a subject there are, also deleted ones.
    package func count(ofSubject subject: Identifier) throws -> Int {
        try read { db in try Postings(db).resources([listedRecords(of: subject, db)]).count }
    }
}
