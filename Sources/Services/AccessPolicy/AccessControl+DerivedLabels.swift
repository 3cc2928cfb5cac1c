import AccessAudit
package import Contracts
import Identity
package import LedgerCore
import LedgerRuntime
import NodeSupport
package import RecordStore
import Synchronization

extension AccessControl {
    /// Raises derived records' labels to match their sources, on behalf of the sources' authors. A
    /// failure blocks no other patient, and is retried unless data is damaged.
    package func followLabels() async throws {
        let grown = records.committer.indexer.grown
        while let medicine = grown.nextMedicine() { try await noteTakers(of: medicine) }
        var failed: [(patient: Identifier, record: Identifier)] = []
        var problem: (any Error)?
        while !Task.isCancelled, let (patient, record) = grown.next() {
            do {
                guard let caller = try author(ofNewest: record) else { continue }
                _ = try await Relabelling(
                    access: self, patient: patient, caller: caller, mayLower: false
                ).run()
            } catch let error as NodeError where error.code == .forbidden {
                // The node may not write on their behalf; `cairn label renew` is needed.
            } catch {
                problem = problem ?? error
                if (error as? NodeError)?.code != .damaged { failed.append((patient, record)) }
            }
        }
        for (patient, record) in failed { grown.note(patient, by: record) }
        if let problem { throw problem }
    }

    /// Gives a record the classes of a source that another member keeps, on behalf of its author.
    package func raiseLabel(of found: FoundRecord, by classes: Choice<Sensitivity>) async throws {
        let raised = Choice<Sensitivity>(bits: found.data.sensitivity.bits | classes.bits)
        guard raised != found.data.sensitivity else { return }
        guard let caller = try author(ofNewest: found.row.record) else {
            throw NodeError(
                .forbidden,
                "a privacy officer must label record \(found.row.record) like its source")
        }
        _ = try await Relabelling(
            access: self, patient: found.data.subject, caller: caller,
            said: (found.row.record, raised), mayLower: false, former: found.data.sensitivity
        ).run()
    }

    /// Queues the patients whose prescriptions reference a sensitive Medication.
    private func noteTakers(of medicine: Identifier) async throws {
        guard let row = try records.index.current(record: medicine),
            try await records.medicine(row.fhirID)?.classes.isEmpty == false
        else { return }
        for found in try records.index.found(awaiting: row) {
            guard let patient = found.data.subject else { continue }
            records.committer.indexer.grown.note(patient, by: medicine)
        }
    }

    /// The author of a record's newest version, if they may still write.
    func author(ofNewest record: Identifier) throws -> Caller? {
        guard let place = try records.index.places(of: record).first?.place,
            let written = try records.reader.written(place.transaction)
        else { return nil }
        return try author(written.intent.author, evidence: place.transaction)
    }

    /// An author's view, assuming that they treat this patient; `nil` if they have lost their role,
    /// so that no label can leak to them.
    func reader(ofAuthor person: Identifier) throws -> RecordReader? {
        guard let caller = try author(person, evidence: .zero) else { return nil }
        var reader = try reader(
            AccessRequest(caller, purpose: .treat, workstation: ""), trail(), records)
        reader = reader.beyondTreatingTeam
        // Ignore a current suspension: they had access when they wrote.
        reader.steps = AccessStep.allCases
        return reader
    }

    /// A reader with an author's view as the treating doctor, for a check that shows no record.
    package func reader(checkingFor person: Identifier) throws -> RecordReader {
        let caller = Caller(
            person: person, member: member, roles: [.practitioner], tier: .bearer, key: nil,
            evidence: .zero)
        var reader = try reader(
            AccessRequest(caller, purpose: .treat, workstation: ""), trail(), records)
        reader = reader.beyondTreatingTeam
        reader.steps = AccessStep.allCases
        return reader.withoutRoleLimits()
    }

    /// A caller for writing on an author's behalf; `nil` if they may no longer write.
    ///
    /// - Parameter evidence: the transaction that prompted it.
    func author(_ person: Identifier, evidence: Digest) throws -> Caller? {
        guard let person = try PeopleDirectory(state: state).person(person),
            !person.knownRoles.isDisjoint(with: Role.recordAuthors)
        else { return nil }
        return Caller(
            person: person.id, member: person.member, roles: person.knownRoles, tier: .bearer,
            key: nil, evidence: evidence)
    }
}
