import AccessAudit
import AccessPolicy
import Contracts
import DevicesParser
import FHIR
import FHIRAPI
import HTTPKit
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
import RecordStore
import SearchIndex
import Synchronization

/// Takes what devices send. A device is no caller: it reaches nothing but `take`.
final class DeviceService: Sendable {
    let access: AccessControl
    let alerts: AlertNotices
    /// Set when a device is enrolled or changed, for the watch on silence.
    let hasChanged = Atomic(true)
    /// A device's packs, its changes and its alerts go one after the other.
    let turns = KeyedMutex()

    /// The same for an unknown device, a revoked one and a wrong signature.
    private static let stranger = NodeError(
        .unauthorized, "the message is not a JWS signed by an active device with this id",
        hint: "sign the SenML pack with the enrolled key, as `cairn device sign` does")
    static let isMonitor = IndexClause.token(
        parameter: "type", anyOf: [.exact(system: EnrolledDevice.system, code: EnrolledDevice.code)]
    )

    init(_ access: AccessControl) { (self.access, alerts) = (access, AlertNotices(access)) }

    var records: Records { access.records }
    var nowMs: Int64 { Int64(clamping: access.clock()) }

    /// For the node's own use: nothing of it is shown.
    func active(_ id: String) async throws -> EnrolledDevice? {
        guard let row = try records.index.current(type: "Device", fhirID: id), !row.deleted,
            let device = try EnrolledDevice(try await records.open(row)), device.isActive
        else { return nil }
        return device
    }

    /// Stores a signed pack, and returns when it is durable.
    ///
    /// - Parameter keepsUnreadable: whether a malformed pack is kept and raises an alert, for a
    ///   sender that cannot be told of it.
    func take(_ message: [UInt8], from id: String, via source: String, keepsUnreadable: Bool)
        async throws -> PackOutcome
    {
        guard let sender = try await active(id), let signed = SignedPack(message, key: sender.key)
        else { throw Self.stranger }
        let turn = await turns.take([id])
        defer { turn.end() }
        let isCurrent = try records.index.current(record: sender.row.record) == sender.row
        guard let device = isCurrent ? sender : try await active(id) else { throw Self.stranger }
        let (nowMs, provenance) = (nowMs, device.recordID("pack", "\(signed.digest)"))
        var (readings, causes) = ([SensorReading](), [AlertCause]())
        do {
            readings = try signed.readings(nowMs: nowMs)
        } catch let error as NodeError where keepsUnreadable {
            let words = "A message could not be read: \(error.message)"
            causes = [AlertCause(key: "unreadable", words: words, atMs: nowMs)]
        }
        guard try records.index.current(type: "Provenance", fhirID: provenance) == nil else {
            return PackOutcome(repeated: readings.count)
        }
        var transaction = PackTransaction(device, records)
        try await transaction.add(readings)
        let raised = try (causes + transaction.alarms).filter {
            try !alerts.repeats($0, device, nowMs: nowMs)
        }
        try await write(
            transaction.entries(provenance: provenance, signed, nowMs: nowMs)
                + raised.map { $0.entry(device, nowMs: nowMs) },
            for: device, via: source, evidence: signed.digest)
        return transaction.outcome
    }

    /// When the last pack was stored, or the device last changed.
    func lastHeardMs(_ device: EnrolledDevice) throws -> Int64 {
        let agent = IndexClause.reference(
            parameter: "agent", anyOf: [ReferenceMatch(type: "Device", id: device.id)])
        let query = IndexQuery(
            type: "Provenance", clauses: [agent], sort: .lastUpdatedDescending, limit: 1)
        let last = try records.index.rows(query, in: .whole).first?.row.lastUpdatedMs
        return max(last ?? 0, device.row.lastUpdatedMs)
    }

    /// The responsible clinician; `nil` if they may no longer write records.
    func author(for device: EnrolledDevice, evidence: Digest = .zero) throws -> Caller? {
        guard let person = try PeopleDirectory(state: records.state).person(device.clinician),
            person.member == access.member, !Permissions.authors.isDisjoint(with: person.knownRoles)
        else { return nil }
        return Caller(
            person: person.id, member: person.member, roles: person.knownRoles, tier: .bearer,
            key: nil, evidence: evidence)
    }

    /// Writes in the name of the device's clinician, and returns when that is durable and audited.
    func write(_ entries: [JSONObject], for device: EnrolledDevice, via: String, evidence: Digest)
        async throws
    {
        guard let caller = try author(for: device, evidence: evidence) else {
            throw NodeError(
                .forbidden, "the clinician responsible for this device may no longer write records",
                hint: "another clinician takes over with `cairn device policy`")
        }
        let request = AccessRequest(caller, purpose: .usual(for: caller), workstation: via)
        let reader = try access.reader(request, access.trail(), records)
        do {
            try await reader.write(transaction: entries)
        } catch {
            try await reader.trail.settle(reader.request)
            throw error
        }
        try await reader.trail.settle(reader.request)
    }
}

extension RecordReader {
    /// Writes as the caller, all or nothing.
    func write(transaction entries: [JSONObject]) async throws {
        let bundle = JSONObject(["resourceType": "Bundle", "type": "transaction", "entry": entries])
        _ = try await records.bundle(
            bundle.bytes, WriteRequest(caller: request.caller, reader: self))
    }
}
