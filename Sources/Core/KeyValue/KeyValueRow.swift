internal import CRocksDB
import Synchronization

/// A key with its value; without a value, its deletion.
package struct KeyValueRow: Hashable, Sendable {
    package let key: [UInt8]
    package let value: [UInt8]?

    package init(_ key: [UInt8], _ value: [UInt8]?) {
        self.key = key
        self.value = value
    }
}

/// Intercepts the write batches of a replicated store.
package protocol WriteInterceptor: Sendable {
    /// Called for each batch. It is written only if this calls `write`.
    func intercept(_ rows: [KeyValueRow], write: () throws -> Void) throws
}

extension KeyValueStore {
    /// Passes every batch of ``write(_:durable:)`` through an interceptor from now on.
    package func intercept(by interceptor: any WriteInterceptor) {
        self.interceptor.withLock { $0 = interceptor }
    }

    /// Writes rows of another store atomically, past the interceptor.
    package func apply(_ rows: [KeyValueRow], durable: Bool) throws {
        try write(durable: durable) { batch in
            for row in rows {
                if let value = row.value {
                    batch.put(row.key, value)
                } else {
                    batch.delete(row.key)
                }
            }
        }
    }
}

extension WriteBatch {
    /// Its operations, in order.
    var rows: [KeyValueRow] {
        var rows: [KeyValueRow] = []
        withUnsafeMutablePointer(to: &rows) { rows in
            rocksdb_writebatch_iterate(
                pointer, rows,
                { rows, key, keyCount, value, valueCount in
                    rows?.assumingMemoryBound(to: [KeyValueRow].self).pointee
                        .append(KeyValueRow(copied(key, keyCount), copied(value, valueCount)))
                },
                { rows, key, keyCount in
                    rows?.assumingMemoryBound(to: [KeyValueRow].self).pointee
                        .append(KeyValueRow(copied(key, keyCount), nil))
                })
        }
        return rows
    }
}

private func copied(_ start: UnsafePointer<CChar>?, _ count: Int) -> [UInt8] {
    [UInt8](UnsafeRawBufferPointer(start: start, count: count))
}
