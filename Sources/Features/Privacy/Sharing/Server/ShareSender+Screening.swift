import CairnKit
import Consent
import FoundationEssentials

/// Keeps what is not known to be ordinary out of the shares that run by themselves.
///
/// Such text may be of any class. So it goes where all classes would, and otherwise only if a
/// person has chosen the record as it now reads. Until then the grantee gets an excerpt, unless the
/// record's very topic is unknown.
extension ShareSender {
    /// Whether a share must leave out a record's newest version for that reason.
    func isScreenedOut(_ data: AccessedData, by given: Given) throws -> Bool {
        guard try screens(data, given), try access.isWithheld(data) else { return false }
        let newest = try records.index.current(record: data.record)
        return newest.map { !given.chosen.contains($0.locator.bytes.field) } ?? true
    }

    /// The same for any version, by its content.
    func isScreenedOut(_ stored: StoredVersion, of data: AccessedData, by given: Given) throws
        -> Bool
    {
        let parts = try unclassified(in: stored, given)
        if try state.takesExcerpts { return parts.contains { $0.weight == .topic } }
        return !AccessControl.essentialTypes.contains(data.type)
            && parts.contains { $0.weight > .incidental }
    }

    /// What the grantee gets of a version that may go; `nil` for all of it.
    func excerpt(of stored: StoredVersion, for given: Given) throws -> Excerpt? {
        guard try state.takesExcerpts else { return nil }
        // The member at which she reads her own records knows her account.
        let accounts = given.terms.portalToken == nil ? try access.accounts(in: stored) : []
        return Excerpt(without: try unclassified(in: stored, given) + accounts)
    }

    /// The parts of a version that must stay.
    func unclassified(in stored: StoredVersion, _ given: Given) throws -> [Unclassified.Finding] {
        guard let data = try records.index.found(record: stored.row.record)?.data,
            try screens(data, given), !given.chosen.contains(stored.row.locator.bytes.field)
        else { return [] }
        return try access.unclassified(in: stored)
    }

    /// Whether the grantee's staff should be told that a clinical record is missing. They never
    /// learn of one that has a label, nor does a guardian of what is hidden from them.
    func tellsOfHoldingBack(_ row: VersionRow, _ given: Given) throws -> Bool {
        guard SensitivityLabel.isClinical(row.type), given.terms.portalToken == nil,
            given.disclosure == nil, let newest = try records.index.found(record: row.record),
            !newest.row.deleted
        else { return false }
        return try reaches(given, newest.data, as: newest.data.sensitivity, isDated: true)
            && isScreenedOut(newest.data, by: given)
    }

    private func screens(_ data: AccessedData, _ given: Given) throws -> Bool {
        // The disclosure's review comes too late for a version that adds a note, and overlooks the
        // earlier ones.
        if let disclosure = given.disclosure {
            let disclosures = access.services[ShareExchange.self].disclosures
            guard let found = try records.index.found(record: data.record) else { return false }
            guard try disclosures.screens(found, in: disclosure) else { return false }
            // A consent brings the rest of an excerpt by its own share, and takes it back so.
            return try data.sensitivity.isEmpty && !access.isWithheld(data)
                || !disclosures.permitsUnclassified(data, in: disclosure)
        }
        // An emergency, a law and an order say themselves what they need.
        guard ![.emergency, .duty, .order].contains(given.rule.kind), given.records.isEmpty,
            !given.terms.records.contains(data.record.bytes.field)
        else { return false }
        // A consent to a class names the notes and files that have its label, unless the patient
        // has also said which classes must stay.
        let isUnqualified =
            given.terms.portalToken == nil && given.rule.exceptions.isEmpty
            && given.rule.untouched.isEmpty && given.objections.isEmpty
        if !data.sensitivity.isEmpty, isUnqualified { return false }
        return try !reaches(given, data, as: .all, isDated: true)
    }
}

extension LedgerState {
    /// Whether all members' nodes know excerpts. Older ones have halted by the time that this
    /// version is active.
    var takesExcerpts: Bool {
        get throws {
            try ContractVersions.isActive(
                Contracts.Name.members.rawValue, MemberKind.membersVersion, overlay)
        }
    }
}

extension AccessControl {
    /// Whether a record's unclassified parts keep all of it back.
    func isWithheld(_ data: AccessedData) throws -> Bool {
        try !Self.essentialTypes.contains(data.type)
            && isUnclassified(data, inTopic: state.takesExcerpts)
    }
}
