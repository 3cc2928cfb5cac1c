import AccessPolicy
import FHIR
import FeatureKit
import HTTPKit
import Hummingbird
import Identity
import LedgerAPI
import LedgerCore
import LedgerRuntime
import NodeSupport
import RecordStore

/// Records that were erased for good, or shall be: what the ledger says, and the certificates.
extension Handlers {
    /// Erasures that are open, legal holds, and how long this member keeps its records.
    func erasures(_ call: Call) throws -> Response {
        try requireNoQuery(call)
        let state = node.engine.state
        var writer = JSONWriter(capacityBytes: 4_096)
        writer.beginObject()
        writer.key("erasures")
        writer.beginArray()
        for (id, erasure) in try state.openErasures() { write(erasure, id, to: &writer) }
        writer.endArray()
        writer.key("holds")
        writer.beginArray()
        for (id, hold) in try state.holds() { write(hold, id, to: &writer) }
        writer.endArray()
        writer.key("retention")
        writer.beginArray()
        for rule in try state.retention(of: node.identity.member).rules {
            write(rule, to: &writer)
        }
        writer.endArray()
        writer.endObject()
        return Response.json(writer.bytes, isFHIR: false)
    }

    /// One erasure, whatever became of it.
    func erasure(_ call: Call) throws -> Response {
        try requireNoQuery(call)
        let id = try erasureID(call)
        guard let erasure = try node.engine.state.erasure(id) else {
            throw NodeError(.notFound, "the ledger has no erasure with this id")
        }
        var writer = JSONWriter(capacityBytes: 2_048)
        write(erasure, id, to: &writer)
        return Response.json(writer.bytes, isFHIR: false)
    }

    /// The records that an erasure of one record or of a patient takes. With a ground, only where
    /// nothing stands in the way.
    func erasureScope(_ call: Call) async throws -> Response {
        let parameters = FHIRParameters(try call.parameters())
        try parameters.requireOnly(["record", "subject", "ground"])
        let rows = try await reader(call).erasureScope(try erasureTarget(parameters))
        if let ground = parameters.value("ground") {
            try await records.requireErasable(rows, ground: ground)
        }
        var writer = JSONWriter(capacityBytes: 4_096)
        writer.beginObject()
        writer.key("records")
        writer.beginArray()
        for row in rows {
            writer.beginObject()
            writer.member("record", "\(row.record)")
            writer.member("reference", row.reference)
            writer.endObject()
        }
        writer.endArray()
        writer.endObject()
        return Response.json(writer.bytes, isFHIR: false)
    }

    func erasureCertificate(_ call: Call) async throws -> Response {
        try requireNoQuery(call)
        let bytes = try await node.certificates.certificate(try erasureID(call))
        return Response.bytes(bytes, mediaType: Response.octets)
    }

    /// Who has signed and what remains. What is still being erased is waited for a while.
    func erasureOutcome(_ call: Call) async throws -> Response {
        try requireNoQuery(call)
        guard try call.requireCaller().member == node.identity.member else {
            throw NodeError(.forbidden, "ask your own member's node what remains")
        }
        let outcome = try await node.erasureOutcomes.outcome(
            try erasureID(call), patience: .seconds(10))
        return Response.json(try outcome.json, isFHIR: false)
    }

    /// This node's word, signed now, on what it has of the versions that a certificate names.
    func erasureAbsence(_ call: Call) async throws -> Response {
        let parameters = FHIRParameters(try call.parameters())
        try parameters.requireOnly(["nonce"])
        guard let nonce = parameters.value("nonce").flatMap({ Identifier(hex: $0) }) else {
            throw NodeError(
                .badRequest, "a nonce is missing", hint: "nonce=32 random lowercase hex digits")
        }
        return Response.bytes(
            try await node.certificates.answer(try erasureID(call), nonce: nonce),
            mediaType: Response.octets)
    }

    private func erasureID(_ call: Call) throws -> Digest {
        guard let id = Digest(hex: call.argument(0)) else {
            throw NodeError(
                .badRequest, "invalid erasure id",
                hint: "use the id of the requesting transaction: 64 lowercase hex digits")
        }
        return id
    }

    private func write(
        _ erasure: WireErasureState, _ id: Digest, to writer: inout JSONWriter
    ) {
        writer.beginObject()
        writer.member("id", "\(id)")
        writer.member("standing", Wording.standing(erasure.standing))
        writer.member("member", Hex.encode(erasure.member))
        writer.member("ground", erasure.ground)
        writer.member("asker", Hex.encode(erasure.asker))
        write("askedMs", erasure.askedMs, to: &writer)
        if !erasure.officer.isEmpty {
            writer.member("officer", Hex.encode(erasure.officer))
            writer.member("reason", erasure.reason)
            write("decidedMs", erasure.decidedMs, to: &writer)
        }
        if !erasure.appeal.isEmpty { writer.member("appeal", erasure.appeal) }
        write(erasure.records, to: &writer)
        writer.key("holders")
        writer.beginArray()
        for holder in erasure.holders {
            writer.beginObject()
            writer.member("member", Hex.encode(holder.member))
            if !holder.receipt.isEmpty {
                writer.member("node", Hex.encode(holder.node))
                writer.member("receipt", Hex.encode(holder.receipt))
                write("reportedMs", holder.reportedMs, to: &writer)
            }
            writer.endObject()
        }
        writer.endArray()
        writer.endObject()
    }

    private func write(_ hold: WireHoldState, _ id: Digest, to writer: inout JSONWriter) {
        writer.beginObject()
        writer.member("id", "\(id)")
        writer.member("member", Hex.encode(hold.member))
        writer.member("officer", Hex.encode(hold.officer))
        writer.member("reason", hold.reason)
        write("sinceMs", hold.sinceMs, to: &writer)
        writer.key("patients")
        writer.boolean(hold.patients)
        write(hold.records, to: &writer)
        if !hold.liftedBy.isEmpty {
            writer.member("liftedBy", Hex.encode(hold.liftedBy))
            writer.member("liftedBecause", hold.liftedBecause)
            write("liftedMs", hold.liftedMs, to: &writer)
        }
        writer.endObject()
    }

    private func write(_ rule: WireRetentionRule, to writer: inout JSONWriter) {
        writer.beginObject()
        writer.member("type", rule.type)
        writer.member("jurisdiction", rule.jurisdiction)
        writer.member("trigger", rule.trigger)
        write("years", UInt64(rule.years), to: &writer)
        writer.endObject()
    }

    private func write(_ records: [some Collection<UInt8>], to writer: inout JSONWriter) {
        writer.key("records")
        writer.beginArray()
        for record in records { writer.string(Hex.encode(record)) }
        writer.endArray()
    }

    private func write(_ name: String, _ number: UInt64, to writer: inout JSONWriter) {
        writer.key(name)
        writer.integer(Int(clamping: number))
    }
}
