package import CairnKit

/// Other members' emergencies that found a patient here. The ledger says only who was asked, and
/// those who do not know the patient have nothing to look into.
final class OpenedHere: Sendable {
    static let declaration = StoreDeclaration("emergencies-opened")

    private struct Opening: Codable, Sendable {
        let emergency: String
        let atMs: UInt64
    }

    private let store: FeatureStore<Opening>
    /// Every officer's inbox asks.
    private let known = Mutex<(revision: UInt64, times: [Digest: UInt64])?>(nil)

    init(_ context: NodeContext) throws { store = try FeatureStore(Self.declaration, context) }

    /// A full disk does not stop the emergency, which the audit log has too.
    func note(_ id: Digest, atMs: UInt64) {
        guard let name = Identifier(id.bytes.prefix(Identifier.size)) else { return }
        FailureLog.attempt("noting a break-glass access") {
            guard try store.read(name) == nil else { return }
            try store.write(Opening(emergency: "\(id)", atMs: atMs), as: name)
        }
    }

    /// When each event opened records, in ms since 1970.
    func times() throws -> [Digest: UInt64] {
        let revision = store.revision
        if let known = known.withLock({ $0 }), known.revision == revision { return known.times }
        var times: [Digest: UInt64] = [:]
        for opening in try store.all().values {
            Digest(hex: opening.emergency).map { times[$0] = opening.atMs }
        }
        known.withLock { [times] in $0 = (revision, times) }
        return times
    }
}

extension BreakGlassService {
    /// Takes note that another member's event has opened records that this member keeps.
    package func note(openedUnder id: Digest) { openedHere.note(id, atMs: clock()) }

    /// Those that asked this member among others, of which no block tells its officers.
    package func openings(after beforeMs: UInt64, upTo nowMs: UInt64) throws
        -> [(id: Digest, sinceMs: UInt64)]
    {
        try openedHere.times().filter { id, atMs in
            guard atMs > beforeMs, atMs <= nowMs, let entry = try ledger.emergency(id) else {
                return false
            }
            return !groups.isFirst(id, entry)
        }.map { ($0.key, $0.value) }
    }

    /// The emergencies of this member's people, and others' that concern its records, newest first.
    func accesses() throws -> [(id: Digest, entry: WireEmergencyState)] {
        let own = identity.member.bytes.field
        let opened = try openedHere.times()
        return try ledger.emergencies().filter { id, entry in
            entry.member == own
                ? groups.isFirst(id, entry)
                : entry.event.custodian == own && (opened[id] != nil || groups.isFirst(id, entry))
        }.map { ($0.id, try groups.reviewed($0.entry)) }
    }
}
