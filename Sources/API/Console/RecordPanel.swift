import AccessPolicy
import ConsoleKit
import FHIR
import FHIRAPI
import FeatureKit
import HTTPKit
import HTTPTypes
import Hummingbird
import LedgerAPI
import LedgerCore
import LedgerRuntime
import NodeSupport
import Proofs
import RecordStore

/// One record of a patient: what it says, its files, its versions, and where it stands on the
/// ledger.
extension Handlers {
    /// GET /patients/{id}/records/{type}/{rid}
    func patientRecord(_ call: Call) async throws -> Response {
        try requireNoQuery(call)
        let reader = try reader(call)
        let row = try await recordRow(call)
        let stored = try await reader.opened(row)
        let served = try ResourceResponse.json(stored)
        let history = try reader.ledgerHistory(of: row.record)
        guard let newest = history.first,
            let found = try node.reader.accepted(newest.place.transaction)
        else { throw NodeError(.damaged, "this version is not on the ledger") }
        let document = try JSONDocument(parsing: served)
        let shown = try JSONDocument(parsing: try await reader.forPeople().opened(row).served())
        var writer = JSONWriter(capacityBytes: served.count + 8_192)
        writer.beginObject()
        writer.member("title", Reading(resource: shown.root).title)
        writer.member("record", "\(row.record)")
        writer.member("author", "\(found.transaction.intent.author)")
        writer.member("custodian", try memberName(of: found.transaction.intent.author))
        let members = try MemberNames(node)
        writer.member("source", members.list([stored.sidecar.origin?.custodian ?? members.own]))
        let sections = try await content(.record(stored, patient: call.argument(0)), call)
        writer.member("sections", HTML.fragment { html in for part in sections { part(&html) } })
        writer.key("transaction")
        writer.raw(try transactionJSON(found))
        writer.member("block", "\(BlockHash.of(header: found.header.bytes))")
        RecordPanel.write(history.map { ($0.row, $0.place) }, to: &writer)
        RecordPanel.write(RecordFiles.attachments(document.root), to: &writer)
        writer.key("resource")
        writer.raw(served)
        writer.endObject()
        return Response.guarded(Response.json(writer.bytes, isFHIR: false))
    }

    /// GET /patients/{id}/records/{type}/{rid}/proof: with its content, for the browser to check.
    func patientProof(_ call: Call) async throws -> Response {
        let parameters = FHIRParameters(try call.parameters())
        try parameters.requireOnly(["version"])
        let row = try await recordRow(call)
        let version = try parameters.value("version").map { text in
            guard let number = UInt32(text), number > 0 else {
                throw NodeError(.badRequest, "version must be a positive integer")
            }
            return number
        }
        try await reader(call).requireProvable(row.record, isOpened: true, version: version)
        let bytes = try await node.proofs.proof(of: row.record, version: version, opening: true)
        return Response.guarded(Response.bytes(bytes, mediaType: Response.octets))
    }

    /// The record that the path names, if it is this patient's.
    private func recordRow(_ call: Call) async throws -> VersionRow {
        let patient = try await patientRow(call)
        let type = call.argument(1)
        guard FHIRDefinitions.shared.isResourceType(type) else {
            throw NodeError(.notFound, FHIRDefinitions.shared.unknownTypeMessage(type))
        }
        return try reader(call).row(
            ofPatient: patient.record, type: type, id: try call.resourceID(2))
    }

    /// The name of the member at which a person acts.
    private func memberName(of person: Identifier) throws -> String {
        let member = try node.people.person(person)?.member
        return try node.reader.directory.members().first { $0.id == member }?.name ?? ""
    }
}

/// The lists of the answer.
enum RecordPanel {
    static func write(_ history: [(VersionRow, Records.Place)], to writer: inout JSONWriter) {
        writer.key("versions")
        writer.beginArray()
        for (row, place) in history {
            writer.beginObject()
            writer.key("version")
            writer.integer(Int(row.version))
            writer.key("timeMs")
            writer.integer(Int(row.lastUpdatedMs))
            writer.key("deleted")
            writer.boolean(row.deleted)
            writer.key("height")
            writer.integer(Int(clamping: place.height))
            writer.endObject()
        }
        writer.endArray()
    }

    static func write(_ attachments: [JSONView], to writer: inout JSONWriter) {
        writer.key("files")
        writer.beginArray()
        for attachment in attachments {
            writer.beginObject()
            writer.member("title", attachment["title"]?.filled ?? "")
            writer.member("mediaType", attachment["contentType"]?.filled ?? "")
            if let size = attachment["size"]?.numberText {
                writer.key("size")
                writer.raw(size.utf8)
            }
            // Data inside of the record is checked with it.
            let isInside = attachment["data"] != nil
            let isHere = RecordFiles.binary(attachment) != nil
            writer.key("isApart")
            writer.boolean(!isInside && isHere)
            if !isInside, !isHere {
                writer.member("elsewhere", attachment["url"]?.filled ?? "")
            }
            writer.endObject()
        }
        writer.endArray()
    }
}
