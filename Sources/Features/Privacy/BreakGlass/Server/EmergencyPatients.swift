package import CairnKit

/// Finds whom a break-glass access was about, which only the audit log says.
package final class EmergencyPatients: Sendable {
    /// Far more than all inboxes show.
    private static let knownMax = 1_024
    /// So that no inbox searches the same part of the log again.
    private let known = Mutex<[Digest: EmergencyReads]>([:])

    /// The first patients who were found or read under it.
    package func subjects(of id: Digest, _ access: AccessControl) async throws -> [Identifier] {
        guard let entry = try access.state.emergency(id) else { return [] }
        let before = known.withLock { $0[id] } ?? EmergencyReads()
        let reads = try await before.continued(entry, access)
        known.withLock { known in
            if known.count >= Self.knownMax { known.removeAll() }
            known[id] = reads
        }
        return reads.subjects.sorted()
    }
}
