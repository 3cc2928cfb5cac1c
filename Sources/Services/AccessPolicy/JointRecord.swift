import AccessAudit
package import Contracts
import FHIR
import FHIRSearch
package import LedgerCore
import NodeSupport
package import RecordStore
import SearchIndex

/// A record that can be about several patients. It is filed under the first, and each can object.
///
/// A patient who is only the informant, donor or policy holder in somebody else's record cannot: a
/// mother's objection must not hide her child's allergy.
enum JointRecord {
    /// By type, the search parameter that lists the patients.
    static let parameters = [
        "Account": "subject", "Appointment": "actor", "Communication": "recipient",
        "CommunicationRequest": "recipient", "Contract": "subject", "Group": "member",
        "List": "item", "Schedule": "actor",
    ]

    /// The index entries of a version, if it may be joint.
    static func entries(of stored: StoredVersion) throws -> [SearchEntry] {
        guard parameters[stored.row.type] != nil, stored.sidecar.form == .fhirJSON else {
            return []
        }
        return SearchIndexer.entries(of: try stored.parsed())
    }
}

extension RecordReader {
    /// Audits an access to a record. A joint record's other patients count as listed, unless the
    /// reader is a fellow patient, of whom they must not learn. For a copy, the custodian does it.
    func audit(_ note: AccessNote, of found: FoundRecord) throws {
        trail.add(note, record: found.row.record, isOrdinary: found.data.sensitivity.isEmpty)
        guard JointRecord.parameters[found.row.type] != nil, note.kind != .refusal,
            found.data.share == nil, note.step != .own, !isPatientOrGuardian
        else { return }
        for other in try access.otherPatients(of: found.data) {
            var listing = AccessNote(.listing, of: other.subject, nil)
            listing.step = note.step
            trail.add(listing, record: found.row.record)
        }
    }
}

extension AccessControl {
    /// The Patients of a joint record, except the one under whom it is filed.
    package func otherPatients(of data: AccessedData) throws -> [AccessedData] {
        guard let parameter = JointRecord.parameters[data.type] else { return [] }
        let entries = try data.entries ?? records.index.ask { try $0.entries(data.record) }
        return try entries.compactMap { entry in
            guard entry.parameter == parameter, case .reference("Patient"?, let id) = entry.value
            else { return nil }
            return try records.index.found(type: "Patient", fhirID: id)?.data
        }.filter { $0.subject != data.subject }
    }

    /// What other patients forbid another member of a patient's joint records. Every version
    /// counts, since the member may hold one that names a patient who was removed later.
    package func jointObjections(
        beside subject: Identifier, to member: Identifier, for purposes: Choice<PurposeOfUse>
    ) async throws -> [AccessRule] {
        guard rules.mayForbid else { return [] }
        let joint = try JointRecord.parameters.keys.sorted()
            .flatMap { try records.index.records(ofSubject: subject, type: $0) }
            .compactMap { try records.index.found(record: $0.record) }
        var objections = [AccessRule]()
        for found in joint {
            objections += try jointObjections(about: found.data, to: member, for: purposes)
            guard found.row.version > 1 else { continue }
            for row in try records.index.history(record: found.row.record).dropFirst()
            where !row.deleted {
                do {
                    objections += try await jointObjections(
                        about: found.data, in: records.open(row, for: .rule), to: member,
                        for: purposes)
                } catch {
                    // The unreadable version may name a patient who objects, so withhold the
                    // record. Throwing would hold back the other objections.
                    FailureLog.note("reading a joint record's history", error)
                    var rule = AccessRule(.objection, source: .zero, .init(.staff(of: member)))
                    rule.records = [row.record]
                    objections.append(rule)
                }
            }
        }
        return objections
    }

    /// The same for one record, or an earlier version of it. Each rule names that record instead of
    /// the objection's classes and dates, which the other member must not learn.
    package func jointObjections(
        about data: AccessedData, in version: StoredVersion? = nil, to member: Identifier,
        for purposes: Choice<PurposeOfUse>
    ) throws -> [AccessRule] {
        guard rules.mayForbid else { return [] }
        var data = data
        data.entries = try version.map(JointRecord.entries)
        return try otherPatients(of: data).compactMap(\.subject)
            .flatMap { try rules.objections(of: $0, to: member, for: purposes) }
            .compactMap { objection in
                var rule = objection
                rule.provision.operations = .all
                rule.provision.purposes = .all
                guard rule.keepsBack(data.sensitivity, dataMs: data.dataMs, for: .all) else {
                    return nil
                }
                rule.provision = AccessRule.Provision(objection.provision.whom)
                rule.provision.operations = objection.provision.operations
                rule.provision.purposes = objection.provision.purposes
                rule.records = [data.record]
                rule.untouched = .none
                return rule
            }
    }
}
