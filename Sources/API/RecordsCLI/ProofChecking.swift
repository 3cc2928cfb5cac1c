import CLIKit
import CairnClient
import FHIR
import LedgerCore

/// `cairn verify --proof`, apart from the command line.
enum ProofChecking {
    static func check(
        proof: String, trust: String, record: String?, notBeforeMs: UInt64? = nil,
        known: Checkpoint? = nil, witnesses: [NoteKey] = []
    ) throws -> ProofReport {
        let trusted = try SnapshotChecking.trust(trust)
        let bytes = try FileWriting.read(proof, bytesMax: WireLimit.proofBytes)
        let report = try ProofVerifier(trust: trusted, known: known, witnesses: witnesses)
            .verify(bytes, notBeforeMs: notBeforeMs)
        guard record == nil || record == report.record else {
            throw CommandFailure(
                .checkFailed, "another-record",
                "the proof is valid, but is for record \(report.record)",
                hint: "request a proof of the expected record")
        }
        return report
    }

    static func json(_ report: ProofReport) -> [UInt8] {
        var writer = JSONWriter()
        writer.beginObject()
        writer.key("holds")
        writer.boolean(true)
        for (name, value) in [
            ("network", report.network), ("channel", report.channel), ("record", report.record),
            ("transaction", report.transaction), ("author", report.author),
            ("member", report.member),
        ] { writer.member(name, value) }
        for (name, value) in [
            ("version", Int(report.version)), ("height", Int(clamping: report.height)),
            ("timeMs", Int(clamping: report.timeMs)),
        ] {
            writer.key(name)
            writer.integer(value)
        }
        writer.key("checkpointSize")
        writer.integer(Int(clamping: report.checkpointSize))
        writer.key("checkpointTimeMs")
        writer.integer(Int(clamping: CosignedTime.milliseconds(report.checkpointSeconds)))
        if let state = report.state { write(state, to: &writer) }
        write(report.signers, to: &writer)
        writer.key("handOvers")
        writer.beginArray()
        for hop in report.hops {
            writer.beginObject()
            for (name, holder) in [("from", hop.from), ("to", hop.to)] {
                writer.key(name)
                writer.beginObject()
                writer.member("person", holder.person)
                writer.member("member", holder.member)
                writer.member("key", holder.key)
                writer.endObject()
            }
            writer.endObject()
        }
        writer.endArray()
        writer.key("steps")
        writer.beginArray()
        for step in report.steps {
            writer.beginObject()
            writer.member("name", step.name)
            writer.member("value", step.value)
            writer.endObject()
        }
        writer.endArray()
        writer.endObject()
        return writer.bytes
    }

    private static func write(_ signers: [ProofReport.Signer], to writer: inout JSONWriter) {
        writer.key("signers")
        writer.beginArray()
        for signer in signers {
            let holder = signer.holder
            writer.beginObject()
            writer.member("purpose", signer.act)
            if holder.person.isEmpty {
                writer.member("node", holder.node)
            } else {
                writer.member("person", holder.person)
            }
            writer.member("key", holder.key)
            writer.member("member", holder.member)
            writer.member("memberName", holder.memberName)
            writer.endObject()
        }
        writer.endArray()
    }

    private static func write(_ state: ProvenEntry, to writer: inout JSONWriter) {
        writer.key("state")
        writer.beginObject()
        writer.member("key", Hex.encode(state.key))
        writer.key("present")
        writer.boolean(state.value != nil)
        if let value = state.value { writer.member("value", Hex.encode(value)) }
        writer.key("height")
        writer.integer(Int(clamping: state.height))
        writer.key("sealedMs")
        writer.integer(Int(clamping: state.sealedMs))
        writer.member("says", state.words)
        writer.endObject()
    }
}
