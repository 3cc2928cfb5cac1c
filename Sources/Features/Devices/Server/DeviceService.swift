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
    let revocations: Revocations
    /// Set when a device is enrolled or changed, for the watch on silence.
    let hasChanged = Atomic(true)
    /// A device's packs, its changes and its alerts go one after the other.
    let turns = KeyedMutex()

    /// The same for an unknown device, a revoked one and a wrong signature.
    private static let stranger = NodeError(
        .unauthorized, "the message is not a JWS signed by an active device with this id",
        hint: "sign the SenML pack with the enrolled key, as `cairn device sign` does")
    /// The sender tries again after these, and an alert could not be written either.
    private static let transient: [NodeError.Code] = [.busy, .unavailable, .halted, .storageFull]
    /// Who may stand in for the responsible clinician.
    private static let carers: Set<Role> = [.practitioner, .nurse]
    static let isMonitor = IndexClause.token(
        parameter: "type", anyOf: [.exact(system: EnrolledDevice.system, code: EnrolledDevice.code)]
    )

    init(_ access: AccessControl) {
        self.access = access
        (alerts, revocations) = (AlertNotices(access), Revocations(access.records))
    }

    var records: Records { access.records }
    var nowMs: Int64 { Int64(clamping: access.clock()) }

    /// For the node's own use: nothing of it is shown.
    func enrolled(_ id: String) async throws -> EnrolledDevice? {
        guard let row = try records.index.current(type: "Device", fhirID: id), !row.deleted,
            let device = try EnrolledDevice(try await records.open(row))
        else { return nil }
        return try await revocations.applied(to: device)
    }

    func active(_ id: String) async throws -> EnrolledDevice? {
        try await enrolled(id).flatMap { $0.isActive ? $0 : nil }
    }

    /// Stores a signed pack, and returns when it is durable.
    ///
    /// A pack that cannot be read or stored may hold an alarm, so it raises an alert.
    ///
    /// - Parameter reportsUnreadable: whether a malformed pack throws, once it is kept.
    func take(_ message: [UInt8], from id: String, via source: String, reportsUnreadable: Bool)
        async throws -> PackOutcome
    {
        guard let sender = try await active(id), let signed = SignedPack(message, key: sender.key)
        else { throw Self.stranger }
        let turn = await turns.take([id])
        defer { turn.end() }
        let isCurrent = try records.index.current(record: sender.row.record) == sender.row
        guard let device = isCurrent ? sender : try await active(id) else { throw Self.stranger }
        let readings: [SensorReading]
        do { readings = try signed.readings(nowMs: nowMs) } catch let error as NodeError {
            let words = "A message could not be read: \(error.message)"
            let cause = AlertCause(key: "unreadable", words: words, atMs: nowMs)
            _ = try await store(signed, [], unreadable: cause, of: device, via: source)
            if reportsUnreadable { throw error }
            return PackOutcome()
        }
        return try await store(signed, readings, unreadable: nil, of: device, via: source)
    }

    private func store(
        _ signed: SignedPack, _ readings: [SensorReading], unreadable: AlertCause?,
        of device: EnrolledDevice, via source: String
    ) async throws -> PackOutcome {
        // A pack that came too early becomes readable later, and is then no repeat.
        let provenance = device.recordID(unreadable == nil ? "pack" : "unread", "\(signed.digest)")
        guard try records.index.current(type: "Provenance", fhirID: provenance) == nil else {
            return PackOutcome(repeated: readings.count)
        }
        var transaction = PackTransaction(device, records)
        try await transaction.add(readings)
        let nowMs = nowMs
        func tasks(_ causes: [AlertCause]) throws -> [JSONObject] {
            try causes.filter { try !alerts.repeats($0, device, nowMs: nowMs) }
                .map { $0.entry(device, nowMs: nowMs) }
        }
        let causes = unreadable.map { [$0] } ?? transaction.alarms
        do {
            try await write(
                transaction.entries(provenance: provenance, signed, nowMs: nowMs) + tasks(causes),
                for: device, via: source, evidence: signed.digest)
        } catch let error as NodeError where !Self.transient.contains(error.code) {
            let words = "A message could not be stored (\(error.code.rawValue))"
            let alone = try tasks(
                causes.map { AlertCause(key: $0.key, words: $0.words, atMs: $0.atMs) }
                    + [AlertCause(key: "unstored", words: words, atMs: nowMs)])
            if !alone.isEmpty {
                try? await write(alone, for: device, via: source, evidence: signed.digest)
            }
            throw error
        }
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

    /// The reader of the person in whose name a device writes: the ledger takes records from people
    /// only. That is the responsible clinician while they may write the patient's records, else a
    /// colleague who may, preferably one who is named to treat the patient.
    func author(for device: EnrolledDevice, via: String, evidence: Digest) throws -> RecordReader? {
        guard let found = try records.index.found(record: device.row.record) else { return nil }
        func reader(_ person: PeopleDirectory.Person, in roles: Set<Role>) throws -> RecordReader? {
            guard person.member == access.member, !roles.isDisjoint(with: person.knownRoles)
            else { return nil }
            let caller = Caller(
                person: person.id, member: person.member, roles: person.knownRoles, tier: .bearer,
                key: nil, evidence: evidence)
            let request = AccessRequest(caller, purpose: .usual(for: caller), workstation: via)
            let reader = try access.reader(request, access.trail(), records)
            return try reader.judge(found, .write).decision.isPermitted ? reader : nil
        }
        let people = PeopleDirectory(state: records.state)
        if let own = try people.person(device.clinician),
            let reader = try reader(own, in: Permissions.authors)
        {
            return reader
        }
        let staff = try people.staff(and: []).filter { $0.member == access.member }
        let named = try staff.filter { person in
            guard let subject = found.data.subject else { return false }
            return try records.index.treatment(
                of: subject, by: person.id, holding: person.roles, atMs: nowMs, afterMs: 0,
                isNamed: true) != nil
        }
        for person in named + staff {
            if let reader = try reader(person, in: Self.carers) { return reader }
        }
        return nil
    }

    /// Writes in the name of the device's author, and returns when that is durable and audited.
    func write(_ entries: [JSONObject], for device: EnrolledDevice, via: String, evidence: Digest)
        async throws
    {
        guard let reader = try author(for: device, via: via, evidence: evidence) else {
            throw NodeError(
                .forbidden, "no clinician here may write the records of this device's patient",
                hint: "add a practitioner or nurse to the patient's care team")
        }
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
