import CairnKit
import Consent
import FoundationEssentials

/// Keeps what is not known to be ordinary out of the shares that run by themselves.
///
/// Such a record may be of any class. So it goes where all classes would, and otherwise only if a
/// person has chosen it as it now reads.
extension ShareSender {
    /// Whether a share must leave out a record's newest version for that reason.
    func isScreenedOut(_ data: AccessedData, by given: Given) throws -> Bool {
        guard try screens(data, given), try access.isUnclassified(data) else { return false }
        let newest = try records.index.current(record: data.record)
        return newest.map { !given.chosen.contains($0.locator.bytes.field) } ?? true
    }

    /// The same for any version, by its content.
    func isScreenedOut(_ stored: StoredVersion, of data: AccessedData, by given: Given) throws
        -> Bool
    {
        try screens(data, given) && !given.chosen.contains(stored.row.locator.bytes.field)
            && !access.unclassified(in: stored).isEmpty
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
            return try disclosures.screens(found, in: disclosure)
                && !disclosures.permitsUnclassified(data, in: disclosure)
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
