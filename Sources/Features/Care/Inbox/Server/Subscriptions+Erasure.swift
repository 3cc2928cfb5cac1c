import CairnKit
import Erasure

/// Subscriptions end with their patient.
extension Subscriptions {
    /// Ends those about erased Patients, and those of people who were nothing else here. One last
    /// mail goes to such a person, and their address goes with that.
    func erase(_ records: [Identifier]) throws {
        // A damaged file may be about this patient, and must not come back with its repair.
        try load()
        try breakGlassMail.remove(records)
        guard !ids.isEmpty else { return }
        let index = access.records.index
        let subjects = Set(
            try records.filter { try index.current(record: $0)?.type == "Patient" }
                .compactMap { try index.subject(of: $0) })
        guard !subjects.isEmpty else { return }
        try removeFromSearches(
            records.compactMap(index.current(record:)).filter { $0.type == "Patient" })
        for id in ids {
            guard let kept = entry(id)?.kept, !kept.once else { continue }
            if Identifier(kept.subject).map(subjects.contains) == true {
                try end(id)
            } else if let person = Identifier(kept.person), try isGone(person, with: subjects) {
                if kept.channel == SubscriptionDocument.mail {
                    let address = kept.endpoint.dropFirst(SubscriptionDocument.mailScheme.count)
                    try writeOnce(
                        to: person, at: String(address),
                        untilMs: access.clock() + Subscriptions.givenUpMs)
                }
                try end(id)
            }
        }
        // So that `QueuedAddresses` finds them once the Patient is gone.
        for id in ids {
            guard let kept = entry(id)?.kept, kept.once, let person = Identifier(kept.person),
                let subject = try self.subjects(of: person).first(where: subjects.contains)
            else { continue }
            try change(id, saves: true) { $0.kept.subject = subject.bytes.field }
        }
    }

    /// Takes erased Patients out of all criteria.
    ///
    /// - Parameter erased: `nil` after a restore, which knows only who is left.
    func removeFromSearches(_ erased: [VersionRow]?) throws {
        let going = Set(erased?.map(\.record) ?? [])
        for id in ids {
            guard let search = entry(id)?.options.search else { continue }
            var isCertain = true
            let rest = try search.forgetting { terms in
                if let erased, terms.count == 1, terms[0].name == "_id" {
                    return erased.contains { $0.fhirID == terms[0].value }
                }
                guard let found = try patients(terms, limit: going.count + 1) else { return false }
                guard found.isEmpty else { return found.allSatisfy(going.contains) }
                // The index does not know what a deleted Patient said either.
                guard erased?.contains(where: \.deleted) ?? true else { return false }
                isCertain = false
                return true
            }
            if rest == nil, isCertain { try end(id) }
            guard rest != search else { continue }
            try change(id, saves: true) {
                $0.options.search = rest ?? search.erased
                if !isCertain, rest?.isErased == false { $0.options.omissions.insert(.patients) }
            }
        }
    }

    /// The records of matching Patients; `nil` if the terms are no valid search for Patients.
    private func patients(_ terms: [SubscriptionSearch.Term], limit: Int) throws -> [Identifier]? {
        guard let search = try? SearchQuery(type: "Patient", parameters: terms) else { return nil }
        let query = IndexQuery(
            type: "Patient", clauses: search.criteria.map(\.clause), limit: limit)
        return try access.records.index.rows(query, in: .whole).map(\.row.record)
    }

    private func subjects(of person: Identifier) throws -> [Identifier] {
        try access.records.resources("Patient", ofPerson: person).compactMap {
            try access.records.index.subject(of: $0.record)
        }
    }

    /// Whether somebody has no role but patient, and no Patient but erased ones.
    private func isGone(_ person: Identifier, with erased: Set<Identifier>) throws -> Bool {
        guard try isOnlyPatient(person) else { return false }
        let own = try subjects(of: person)
        return !own.isEmpty && own.allSatisfy(erased.contains)
    }

    func isOnlyPatient(_ person: Identifier) throws -> Bool {
        try access.state.person(person)?.roles == [Role.patient.rawValue]
    }

    /// Whether a subscription is about another member's Patient, which that member has erased.
    func isAboutErasedCopy(_ kept: WireSubscription) throws -> Bool {
        try Identifier(hex: kept.patient).flatMap { try access.state.erasure(of: $0) } != nil
    }
}

/// Names the address of a mail that still waits for an erased patient.
struct QueuedAddresses: RemainderSource {
    let subscriptions: Subscriptions

    func remainders(after erased: ErasedSet) -> [Remainder] {
        let isQueued = subscriptions.ids.compactMap { subscriptions.entry($0)?.kept }.contains {
            $0.once && Identifier($0.subject).map(erased.subjects.contains) == true
        }
        guard isQueued else { return [] }
        return [
            Remainder(
                "the patient's email address, for the mail about this erasure",
                because: "it is removed ten minutes after the mail is sent, or after a week")
        ]
    }
}
