import CairnKit

/// Accepts what devices send. A device is not a `Caller`: it can reach nothing but `take`.
final class DeviceService: Sendable {
    let access: AccessControl
    let alerts: AlertNotices
    let revocations: Revocations
    /// Counts enrolments and changes of devices, for `SilenceWatch`.
    let changes = HeadSignal(height: 0)
    /// Serializes each device's packs, changes and alerts.
    let turns = KeyedMutex()

    /// Who may stand in for the responsible clinician.
    private static let carers: Set<Role> = [.practitioner, .nurse]
    static let isMonitor = IndexClause.token(
        parameter: "type", anyOf: [.exact(system: EnrolledDevice.system, code: EnrolledDevice.code)]
    )

    init(_ access: AccessControl) {
        self.access = access
        alerts = AlertNotices(access)
        revocations = Revocations(access.records)
    }

    var records: Records { access.records }
    var nowMs: Int64 { Int64(clamping: access.clock()) }

    /// Reads a device for the node's own use. Nothing from it is shown to a user.
    func enrolled(_ id: String) async throws -> EnrolledDevice? {
        guard let row = try records.index.current(type: "Device", fhirID: id), !row.deleted,
            let device = try EnrolledDevice(try await records.open(row, for: .rule))
        else { return nil }
        return try await revocations.applied(to: device)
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
        return try author(of: found, preferring: device.clinician, via: via, evidence: evidence)
    }

    /// The same for any record of the patient.
    func author(
        of found: FoundRecord, preferring clinician: Identifier?, via: String, evidence: Digest
    )
        throws -> RecordReader?
    {
        func reader(_ person: PeopleDirectory.Person, in roles: Set<Role>) throws -> RecordReader? {
            guard person.member == access.member, !roles.isDisjoint(with: person.knownRoles)
            else { return nil }
            let caller = Caller(
                person: person.id, member: person.member, roles: person.knownRoles, tier: .bearer,
                key: nil, evidence: evidence)
            var request = AccessRequest(caller, purpose: .usual(for: caller), workstation: via)
            request.isInterface = true
            let reader = try access.reader(request, access.trail(), records)
            return try reader.judge(found, .write).decision.isPermitted ? reader : nil
        }
        let people = PeopleDirectory(state: records.state)
        if let clinician, let own = try people.person(clinician),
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
        try await write(entries, as: author(for: device, via: via, evidence: evidence))
    }

    /// The same with an author that was looked for already.
    func write(_ entries: [JSONObject], as author: RecordReader?) async throws {
        guard let reader = author else {
            throw NodeError(
                .forbidden,
                translatable("no clinician here may write the records of this device's patient"),
                hint: translatable(
                    "a doctor or nurse must treat the patient, and no objection may exclude them"))
        }
        do {
            _ = try await reader.commit(entries)
        } catch {
            try await reader.trail.settle(reader.request)
            throw error
        }
        try await reader.trail.settle(reader.request)
    }
}
