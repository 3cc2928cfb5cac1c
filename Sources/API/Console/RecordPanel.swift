import AccessPolicy
import ClinicalModel
import ConsoleKit
import Contracts
import FHIR
import FHIRAPI
import FeatureKit
import HTTPKit
import HTTPTypes
import Hummingbird
import LedgerAPI
import LedgerCore
import LedgerRuntime
import Localization
import NodeSupport
import Proofs
import RecordStore

/// One record of a patient: what it says, its files, its versions, and where it stands on the
/// ledger.
extension ConsoleHandler {
    /// GET /patients/{id}/records/{type}/{rid}
    func patientRecord() async throws -> Response {
        try requireNoQuery()
        let reader = try reader
        let row = try await recordRow()
        let stored = try await reader.opened(row)
        let served = try ResourceResponse.json(stored)
        let history = try reader.ledgerHistory(of: row.record)
        guard let newest = history.first,
            case let pending = records.state.pending.transaction(newest.place.transaction),
            case let found = try node.reader.accepted(newest.place.transaction),
            let author = (found?.transaction ?? pending)?.intent.author
        else { throw NodeError(.damaged, "this version is not on the ledger") }
        let document = try JSONDocument(parsing: served)
        let shown = try JSONDocument(parsing: try await reader.forPeople().opened(row).served())
        let members = try MemberNames(node)
        let sections = try await handlers.content(.record(stored, patient: call.argument(0)), call)
        let dosage = try await directions(of: row, document.root)
        let panel = RecordPanel(
            title: translatedTerm(Reading(resource: shown.root).namedTitle), record: row.record,
            author: author,
            custodian: try memberName(of: author),
            source: members.list([stored.sidecar.origin?.custodian ?? members.own]),
            sections: HTML.fragment { html in for part in sections { part(&html) } },
            transaction: try found.map { try TransactionReport($0, node.reader) },
            block: found.map { BlockHash.of(header: $0.header.bytes) },
            versions: history.map {
                .init(
                    version: Int($0.row.version), timeMs: Int($0.row.lastUpdatedMs),
                    deleted: $0.row.deleted, height: $0.place.isPending ? nil : $0.place.height)
            },
            files: RecordFiles.attachments(document.root).map { RecordPanel.File($0) },
            dosage: dosage,
            terms: CodeNames.all(in: document.root))
        // The resource keeps its exact bytes, which Codable cannot carry.
        let answer = try JSONDocument(parsing: Response.jsonBytes(panel)).root.setting([
            "resource": document.root
        ])
        return Response.guarded(Response.json(answer.bytes, isFHIR: false))
    }

    /// A medicine's directions as its patient's list gives them.
    private func directions(of row: VersionRow, _ resource: JSONView) async throws -> String? {
        let whole = DosageText.shown(resource)
        guard MedicationList.types.contains(row.type), Regimen(resource).hasPhases else {
            return Language.current == .english ? nil : whole
        }
        // Which step applies depends on its dispenses.
        let patient = try await patientRow()
        let list = try await MedicationList(of: patient.record, in: reader)
        return list.current.first { $0.stored.row.record == row.record }?.dosage ?? whole
    }

    /// GET /patients/{id}/records/{type}/{rid}/proof: with its content, for the browser to check.
    func patientProof() async throws -> Response {
        let parameters = try parameters
        try parameters.requireOnly(["version"])
        let row = try await recordRow()
        let version = try parameters.value("version").map { text in
            guard let number = UInt32(text), number > 0 else {
                throw NodeError(.badRequest, "version must be a positive integer")
            }
            return number
        }
        do {
            try await reader.lookup.requireProvable(row.record, isOpened: true, version: version)
        } catch let error as NodeError where error.code == .notFound {
            guard let found = try records.index.found(record: row.record),
                try reader.judge(found, .read).decision.isPermitted,
                try !reader.judge(found, .export).decision.isPermitted
            else { throw error }
            throw NodeError(
                .notFound, "a proof is an export, and you may only read this record",
                hint: "the patient's consent must allow exports")
        }
        let bytes = try await node.proofs.proof(of: row.record, version: version, opening: true)
        return Response.guarded(Response.bytes(bytes, mediaType: Response.octets))
    }

    /// The record that the path names, if it is this patient's.
    private func recordRow() async throws -> VersionRow {
        let patient = try await patientRow()
        let type = call.argument(1)
        guard FHIRDefinitions.shared.isResourceType(type) else {
            throw NodeError(.notFound, FHIRDefinitions.shared.unknownTypeMessage(type))
        }
        return try reader.compartment(patient.record).row(type: type, id: try call.resourceID(2))
    }

    /// The name of the member at which a person acts.
    private func memberName(of person: Identifier) throws -> String {
        let member = try node.people.person(person)?.member
        return try node.reader.directory.members().first { $0.id == member }?.name ?? ""
    }
}

/// What the panel of a record shows.
struct RecordPanel: Codable {
    let title: String
    let record, author: Identifier
    let custodian, source, sections: String
    /// Both are absent while the newest version waits in the outbox.
    let transaction: TransactionReport?
    let block: Digest?
    let versions: [Version]
    let files: [File]
    /// A medicine's directions, if it has phases or the reader's language is not English.
    let dosage: String?
    /// Words for the resource's codes: by "system|code", or by the code alone for a status.
    let terms: [String: String]
    /// Added after encoding.
    var resource: ResourcePlaceholder?

    struct Version: Codable {
        let version, timeMs: Int
        let deleted: Bool
        let height: UInt64?
    }

    struct File: Codable {
        let title, mediaType: String
        let size: Int?
        let isApart: Bool
        let elsewhere: String?

        init(_ attachment: JSONView) {
            title = attachment["title"]?.filled ?? ""
            mediaType = attachment["contentType"]?.filled ?? ""
            size = attachment["size"]?.integer
            // Data inside of the record is checked with it.
            let isInside = attachment["data"] != nil
            let isHere = RecordFiles.binary(attachment) != nil
            isApart = !isInside && isHere
            elsewhere = isInside || isHere ? nil : attachment["url"]?.filled ?? ""
        }
    }

    struct ResourcePlaceholder: Codable, APIDescribed {
        static var schema: JSONSchema? { APISchema.named("Resource") }
    }
}
