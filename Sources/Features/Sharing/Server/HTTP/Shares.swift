import AccessPolicy
import Contracts
import FHIR
import FeatureKit
import HTTPKit
import Hummingbird
import LedgerCore
import LedgerRuntime
import NodeSupport
import RecordStore
import Vault
import VaultSharing

/// Records that members share with each other.
extension Handlers {
    /// What this member gives and has, the oldest first; those that are over, too.
    func shares(_ call: Call) throws -> Response {
        try requireNoQuery(call)
        let reader = try reader(call)
        var writer = JSONWriter(capacityBytes: 4_096)
        writer.beginObject()
        writer.key("shares")
        writer.beginArray()
        for (id, share) in try node.engine.state.shares(of: node.identity.member) {
            try write(share, id, reader, to: &writer)
        }
        writer.endArray()
        writer.endObject()
        return Response.json(writer.bytes, isFHIR: false)
    }

    private func write(
        _ share: WireShareState, _ id: Digest, _ reader: RecordReader, to writer: inout JSONWriter
    ) throws {
        let isOver = share.isOver(atMs: clock())
        writer.beginObject()
        writer.member("id", "\(id)")
        writer.member("custodian", Hex.encode(share.custodian))
        writer.member("grantee", Hex.encode(share.grantee))
        writer.member("standing", !share.receipt.isEmpty ? "purged" : isOver ? "over" : "open")
        writer.member("purpose", share.purpose)
        let basis = try node.engine.state.basis(id)?.opened.kind
        let duty =
            try basis == AccessRule.Kind.duty.rawValue
            ? id : node.records.vault.keystore.shareTerms(share.terms)?.disclosureDuty
        // The grantee sees for itself whom a share is about.
        if let subject = try node.sharing.sender.reference(of: share),
            try (duty.map { reader.demanded(by: $0) } ?? reader).knows(subject)
        {
            writer.member("subject", subject)
        }
        writer.member("opener", Hex.encode(share.opener))
        write("sinceMs", share.sinceMs, to: &writer)
        if share.untilMs > 0 { write("untilMs", share.untilMs, to: &writer) }
        if !share.endedBy.isEmpty {
            writer.member("endedBy", Hex.encode(share.endedBy))
            writer.member("endedBecause", share.endedBecause)
            write("endedMs", share.endedMs, to: &writer)
        }
        if !share.receipt.isEmpty {
            writer.member("receipt", Hex.encode(share.receipt))
            write("purgedMs", share.purgedMs, to: &writer)
        }
        writer.endObject()
    }

    private func write(_ name: String, _ number: UInt64, to writer: inout JSONWriter) {
        writer.key(name)
        writer.integer(Int(clamping: number))
    }

    /// Keeps the terms of a share that somebody is about to stamp.
    func prepareShare(_ call: Call) throws -> Response {
        try call.body.requireNone()
        let parameters = FHIRParameters(try call.parameters())
        try parameters.requireOnly(["subject", "record"])
        guard let subject = parameters.value("subject") else {
            throw NodeError(
                .badRequest, "the subject parameter is missing", hint: "add subject=ID of a patient"
            )
        }
        let names = parameters.rest.filter { $0.name == "record" }.map(\.value)
        let reader = try reader(call)
        let patient = try reader.named(subject, type: "Patient")
        for name in names { try reader.named(name) }
        try node.access.requireMayShare(patient, by: try call.requireCaller())
        let prepared = try node.sharing.sender.prepare(subject: subject, records: names)
        var writer = JSONWriter()
        writer.beginObject()
        writer.key("handles")
        writer.beginArray()
        for handle in prepared.handles { writer.string("\(handle)") }
        writer.endArray()
        writer.member("terms", "\(prepared.terms)")
        writer.member("subject", prepared.reference)
        writer.key("records")
        writer.integer(names.isEmpty ? try reader.count(ofPatient: patient) : prepared.count)
        writer.endObject()
        return Response.json(writer.bytes, status: .created, isFHIR: false)
    }
}
