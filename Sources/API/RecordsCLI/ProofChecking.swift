import CLIKit
import ClientKit
import FHIR
import LedgerCore

/// `cairn verify --proof`, apart from the command line.
enum ProofChecking {
    static func check(
        proof: String, trust: String, record: String?, notBeforeMs: UInt64? = nil,
        known: Checkpoint? = nil, witnesses: [NoteKey] = []
    ) throws -> (report: ProofReport, file: [UInt8]) {
        let trusted = try SnapshotChecking.trust(trust)
        let bytes = try FileWriting.read(proof, bytesMax: WireLimit.proofBytes)
        let report = try ProofVerifier(
            trust: trusted, contracts: Installation.contracts, known: known, witnesses: witnesses
        )
        .verify(ofAnyChannel: bytes, notBeforeMs: notBeforeMs)
        guard record == nil || record == report.record else {
            throw CommandFailure(
                .checkFailed, "another-record",
                "the proof is valid, but is for record \(report.record)",
                hint: "request a proof of the expected record")
        }
        return (report, bytes)
    }

    static func json(_ report: ProofReport, publicAnchor: String? = nil) -> [UInt8] {
        let handOvers = report.hops.map { hop in
            JSONObject.report(
                pairs: [("from", hop.from), ("to", hop.to)].map { name, holder in
                    (
                        name,
                        JSONObject.report([
                            "person": holder.person, "member": holder.member, "key": holder.key,
                        ])
                    )
                })
        }
        let steps = report.steps.map { JSONObject.report(["name": $0.name, "value": $0.value]) }
        return JSONObject.report([
            "holds": true, "network": report.network, "channel": report.channel,
            "record": report.record, "transaction": report.transaction, "author": report.author,
            "member": report.member, "version": Int(report.version), "height": report.height,
            "timeMs": report.timeMs, "checkpointSize": report.checkpointSize,
            "checkpointTimeMs": Int(clamping: CosignedTime.milliseconds(report.checkpointSeconds)),
            "state": report.state.map(json(state:)), "signers": report.signers.map(json(signer:)),
            "handOvers": handOvers, "steps": steps, "claimedMs": report.claimedMs,
            "releasedBy": report.releasedBy, "publicAnchor": publicAnchor,
        ]).bytes
    }

    private static func json(signer: ProofReport.Signer) -> JSONObject {
        let holder = signer.holder
        let (kind, id) = holder.person.isEmpty ? ("node", holder.node) : ("person", holder.person)
        return .report([
            "purpose": signer.act, kind: id, "key": holder.key, "member": holder.member,
            "memberName": holder.memberName,
        ])
    }

    private static func json(state: ProvenEntry) -> JSONObject {
        .report([
            "key": Hex.encode(state.key), "present": state.value != nil,
            "value": state.value.map { Hex.encode($0) }, "height": state.height,
            "sealedMs": state.sealedMs, "says": state.words,
        ])
    }
}
