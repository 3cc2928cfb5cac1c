import KeyValue
package import LedgerCore
import Synchronization

extension Keystore {
    /// The patient of a name: whose compartments keep what is said about them. Drawn when the name
    /// is first heard, be it from a record that arrives before the patient itself does.
    ///
    /// It survives a crash once anything sealed for the patient does.
    ///
    /// - Parameters:
    ///   - name: what the member calls the patient; kept as an HMAC.
    ///   - known: the patient, where an earlier version drew it.
    package func patient(
        named name: String, known: () throws -> Identifier?
    ) throws -> Identifier {
        let rows = keys.places(ofName: name).map { [9] + $0 }
        if let found = try patient(rows[0]) { return found }
        let drawn = try known() ?? Identifier.random()
        return try making.withLock { _ in
            if let found = try patient(rows[0]) { return found }
            // Under an earlier storage root key the name had another place.
            let before = try rows.dropFirst().lazy.compactMap { try self.patient($0) }.first
            let patient = before ?? drawn
            var batch = WriteBatch()
            batch.put(
                rows[0],
                try SealedValue.seal(patient.bytes, under: keys.wrapping, binding: rows[0]))
            for row in rows.dropFirst() { batch.delete(row) }
            // The log is one: whatever is synced later takes this with it.
            try vaultErrors { try store.write(batch, durable: false) }
            return patient
        }
    }

    private func patient(_ row: [UInt8]) throws -> Identifier? {
        guard let sealed = try vaultErrors({ try store.get(row) }) else { return nil }
        let opened = keys.wrappings.lazy.compactMap {
            SealedValue.open(sealed, under: $0, binding: row)
        }.first
        guard let patient = opened.flatMap({ Identifier($0) }) else {
            throw VaultError.damaged(place: store.path, reason: "a patient's row is malformed")
        }
        return patient
    }
}
