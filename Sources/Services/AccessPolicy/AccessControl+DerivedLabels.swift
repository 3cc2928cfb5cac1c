import Contracts
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
import RecordStore
import Synchronization

extension AccessControl {
    /// Lets the labels of what is derived follow those of its sources, for whoever wrote these.
    /// What fails keeps nothing else back, and is tried again, but for what is damaged.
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
                // They may write no more, or by their own key alone: `cairn label renew` is left.
            } catch {
                problem = problem ?? error
                if (error as? NodeError)?.code != .damaged { failed.append((patient, record)) }
            }
        }
        for (patient, record) in failed { grown.note(patient, by: record) }
        if let problem { throw problem }
    }

    /// A medicine is about nobody. Where it tells of an illness, the prescriptions do that name it.
    private func noteTakers(of medicine: Identifier) async throws {
        guard let row = try records.index.current(record: medicine),
            try await records.medicine(row.fhirID)?.classes.isEmpty == false
        else { return }
        for found in try records.index.found(awaiting: row) {
            guard let patient = found.data.subject else { continue }
            records.committer.indexer.grown.note(patient, by: medicine)
        }
    }

    /// Whoever wrote the newest version of a record, as far as they are still there.
    private func author(ofNewest record: Identifier) throws -> Caller? {
        guard let place = try records.index.places(of: record).first?.place,
            let written = try records.reader.accepted(place.transaction)
        else { return nil }
        return try author(written.transaction.intent.author, evidence: place.transaction)
    }

    /// An author of records, for whom the node goes on; `nil` where they write none any more.
    ///
    /// - Parameter evidence: what they did.
    func author(_ person: Identifier, evidence: Digest) throws -> Caller? {
        guard let person = try PeopleDirectory(state: state).person(person),
            !person.knownRoles.isDisjoint(with: Role.recordAuthors)
        else { return nil }
        return Caller(
            person: person.id, member: person.member, roles: person.knownRoles, tier: .bearer,
            key: nil, evidence: evidence)
    }
}
