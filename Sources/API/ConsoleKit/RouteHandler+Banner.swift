import AccessAudit
import AccessPolicy
import ClinicalModel
import FHIR
import FeatureKit
import HTTPKit
import Identity
import LedgerCore
import Localization
import NodeSupport
import RecordStore

/// A page is about a patient if its path names a record of theirs that the request has opened. So
/// no page has to ask for the banner, and a path alone reveals nothing.
extension RouteHandler {
    /// A handler opens the record in its path before those that it lists.
    private static var candidatesMax: Int { 32 }

    /// `nil` if the page is about nobody, or about several people.
    func banner() async -> PageSection? {
        guard call.caller != nil, !call.arguments.isEmpty,
            call.endpoint.traits.contains(.onRecords)
        else { return nil }
        do {
            let reader = try reader
            let subjects = try namedSubjects(reader)
            guard let subject = subjects.first else { return nil }
            let row = try records.index.records(ofSubject: subject, type: "Patient").first
            if let id = row?.fhirID, try reader.needsReason(forPatient: id) {
                let patient = try await reader.forFinding().read(type: "Patient", id: id).parsed()
                let name = patient["name"]?.humanName ?? localized("Patient \(id)")
                let detail = Person.line(patient, today: FHIRTime.date(Int64(clamping: clock())))
                return { $0.nameBanner(name, detail: detail) }
            }
            guard let row, try reader.referenced(type: "Patient", id: row.fhirID) != nil else {
                return warning(
                    localized("This patient's details and allergies are not available to you."))
            }
            guard Set(subjects).isSubset(of: try reader.combined(row.record).subjects) else {
                return nil
            }
            let banner = try await PatientBanner(
                reader.read(type: "Patient", id: row.fhirID),
                missing: reader.missing.members(asking: row.record), reader)
            return { banner.write(to: &$0, isHeading: false) }
        } catch {
            FailureLog.note("reading a patient's banner", error)
            return warning(
                localized("This patient's details and allergies cannot be read at the moment."))
        }
    }

    /// For a consent page or access log, whose handler has audited its look at the Patient in the
    /// path. These need no clinical data. Privacy officers see the name, and auditors the id.
    func nameBanner() async -> PageSection {
        let id = call.argument(0)
        let patient: JSONView? = await FailureLog.attempt("reading a patient's banner") {
            guard let row = try records.index.current(type: "Patient", fhirID: id), !row.deleted,
                try caller.holds(.privacyOfficer) && caller.scope == nil
                    || reader.referenced(type: "Patient", id: id) != nil
            else { return nil }
            // The handler's audit event stays at this member, where a copy's patient cannot see it.
            let note = try node.access.note(.listing, about: row)
            if note.custodian != nil { try await node.access.log.keep(reader.request, [note]) }
            return try await node.access.withDeath(
                records.open(row, for: .decided, isDecided: true).parsed())
        }
        let name = patient?["name"]?.humanName ?? localized("Patient \(id)")
        let detail = patient.map { Person.line($0, today: FHIRTime.date(Int64(clamping: clock()))) }
        return { $0.nameBanner(name, detail: detail) }
    }

    private func warning(_ sentence: String) -> PageSection {
        { $0.paragraph(sentence, style: "banner warn") }
    }

    private func namedSubjects(_ reader: RecordReader) throws -> [Identifier] {
        let ids = Set(call.arguments.compactMap { Identifier(hex: $0) })
        return try reader.trail.openings.filter { note in
            try !ids.isDisjoint(with: note.records)
                || note.records.prefix(Self.candidatesMax).contains { record in
                    let id = try records.index.found(record: record)?.row.fhirID
                    return id.map(call.arguments.contains) == true
                }
        }.compactMap(\.subject)
    }
}
