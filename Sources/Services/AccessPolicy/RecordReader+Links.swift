import AccessAudit
import Contracts
import Identity
package import LedgerCore
import NodeSupport
package import RecordStore
import SearchIndex
import Synchronization

/// One person's Patient resources, as far as a reader may follow the links between them.
package struct CombinedPatient: Sendable {
    /// The record of the Patient that was asked for.
    let record: Identifier
    /// The readable Patients: this member's before copies, replaced ones last of each.
    package let patients: [FoundRecord]
    /// What their records are filed under. For queries only: it includes hidden Patients.
    package let subjects: [Identifier]
    /// The FHIR ids by which records refer to them. For queries only, like `subjects`.
    package let ids: [String]
    /// All the linked Patients; empty if there are no links.
    let links: [ResolvedLink]
}

/// A linked Patient, and what this node has of it.
struct ResolvedLink: Sendable {
    /// The order of preference among a person's Patients, the same for all readers.
    struct Rank: Comparable {
        let isCopy: Bool
        let isReplaced: Bool
        let height: UInt64
        let record: Identifier

        static func < (left: Rank, right: Rank) -> Bool {
            if left.isCopy != right.isCopy { return right.isCopy }
            if left.isReplaced != right.isReplaced { return right.isReplaced }
            return (left.height, left.record) < (right.height, right.record)
        }
    }

    let member: Identifier
    /// `nil` if it is not here, or deleted.
    let found: FoundRecord?
    let subject: Identifier?
    let rank: Rank

    var record: Identifier { rank.record }
}

/// The links that one reader has looked up.
final class LinkCache: Sendable {
    struct State {
        /// The link sources that have any links; `nil` until first asked.
        var sources: [any PatientLinkSource]?
        var links: [Identifier: [ResolvedLink]] = [:]
        /// By subject, the subjects of this member's other Patients of the same person.
        var localSubjects: [Identifier: [Identifier]] = [:]
        /// By record, the subject that it supports; `nil` before `findSupporting`.
        var supported: [Identifier: Identifier]?
        /// The references that led to those.
        var supporting: Set<[String]> = []
        /// Whether a practitioner among them has a name or an identifier that is left out.
        var hidesNames = false
    }

    /// A few MB. An export passes through all patients.
    static let entriesMax = 10_000

    let state = Mutex(State())
}

extension RecordReader {
    /// The service that knows the links; `nil` while there are none.
    var linkSource: (any PatientLinkSource)? {
        if let known = linkCache.state.withLock({ $0.sources }) { return known.first }
        let sources = access.services.all((any PatientLinkSource).self).filter { $0.mayHaveLinks }
        linkCache.state.withLock { $0.sources = sources }
        return sources.first
    }

    /// A Patient together with those that are linked to it. Links are followed only from a Patient
    /// that the caller may know of, or the answer would show who is behind a hidden one.
    package func combined(_ patient: Identifier) throws -> CombinedPatient {
        let found = try records.index.found(record: patient)
        let all = try links(of: patient)
        guard let found, !found.row.deleted, !all.isEmpty, try ignoringLease.knows(found) else {
            return CombinedPatient(
                record: patient, patients: try [found].compactMap(\.self).filter(mayReadCurrent),
                subjects: [found?.data.subject].compactMap(\.self),
                ids: [found?.row.fhirID].compactMap(\.self), links: [])
        }
        return CombinedPatient(
            record: patient, patients: try all.compactMap(\.found).filter(mayReadCurrent),
            subjects: all.compactMap(\.subject), ids: all.compactMap { $0.found?.row.fhirID },
            links: all)
    }

    /// The combined patient for a FHIR id; `nil` if there is no link to follow.
    func linked(id: String) throws -> CombinedPatient? {
        guard linkSource != nil, let row = try records.index.current(type: "Patient", fhirID: id)
        else { return nil }
        return try linked(row.record)
    }

    /// The combined patient for a `Sidecar.patient`.
    func linked(subject: Identifier) throws -> CombinedPatient? {
        guard linkSource != nil else { return nil }
        let query = IndexQuery(type: "Patient", clauses: [.subject(anyOf: [subject])], limit: 1)
        return try records.index.rows(query, in: .whole).first.flatMap { try linked($0.row.record) }
    }

    private func linked(_ patient: Identifier) throws -> CombinedPatient? {
        guard try !links(of: patient).isEmpty else { return nil }
        let person = try combined(patient)
        return person.links.isEmpty ? nil : person
    }

    /// The caller's own subjects and their wards', with those linked to them.
    func ownSubjects() throws -> [Identifier] {
        Set(try request.own.flatMap { try linked(subject: $0)?.subjects ?? [$0] }).sorted()
    }

    /// Whether a record is not deleted, and the caller may read it. Not audited.
    func mayReadCurrent(_ found: FoundRecord) throws -> Bool {
        try !found.row.deleted
            && (seesAll || doing(.read).mayRead(found))
    }

    /// A Patient and all that are linked to it, by rank; none if it has no links. Safe in a scope.
    func links(of patient: Identifier) throws -> [ResolvedLink] {
        guard let source = linkSource else { return [] }
        if let known = linkCache.state.withLock({ $0.links[patient] }) { return known }
        let others = try source.linked(to: patient).filter { $0.record != patient }
        guard !others.isEmpty else { return [] }
        let member =
            try records.index.found(record: patient).flatMap(access.custodian) ?? access.member
        let all = try (Set(others) + [LinkedPatient(member: member, record: patient)])
            .map(resolve).sorted { $0.rank < $1.rank }
        linkCache.state.withLock { state in
            if state.links.count >= LinkCache.entriesMax { state.links.removeAll() }
            state.links[patient] = all
        }
        return all
    }

    private func resolve(_ link: LinkedPatient) throws -> ResolvedLink {
        let index = records.index
        let row = try index.ask { try $0.resource(record: link.record) }
        let patient = row?.type == "Patient" ? row : nil
        let entries = patient == nil ? [] : try index.ask { try $0.entries(link.record) }
        return ResolvedLink(
            member: link.member,
            found: try patient.flatMap { $0.isDeleted ? nil : try index.found($0) },
            subject: patient?.subject,
            rank: ResolvedLink.Rank(
                isCopy: link.member != access.member, isReplaced: ReplacedMark.isIn(entries),
                height: patient?.createdHeight ?? .max, record: link.record))
    }
}
