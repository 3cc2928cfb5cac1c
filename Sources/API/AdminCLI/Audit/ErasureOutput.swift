import CLIKit
import ClientKit
import FHIR
import LedgerCore

/// Prints a verified erasure certificate as text or JSON.
enum ErasureOutput {
    /// Records printed without `--json`; all of them go into the JSON.
    private static let recordsMax = 100

    static func tell(
        _ erasure: ProvenErasure, _ findings: [HolderFinding], _ output: OutputOptions
    ) {
        if output.json {
            Output.json(json(erasure, findings))
        } else {
            text(erasure, findings)
        }
    }

    private static func text(_ erasure: ProvenErasure, _ findings: [HolderFinding]) {
        let state = erasure.state
        for step in erasure.proof.steps { Output.line("ok  \(step.name): \(step.value)") }
        Output.line("erasure \(erasure.id)")
        Output.line("ground: \(state.ground), reason: \(state.reason)")
        Output.line(
            "requested \(minute(state.askedMs)) by \(Hex.encode(state.asker)), decided "
                + "\(minute(state.decidedMs)) by \(Hex.encode(state.officer))")
        for record in state.records.prefix(recordsMax) {
            Output.line("  record \(Hex.encode(record))")
        }
        if state.records.count > recordsMax {
            Output.line("  … and \(state.records.count - recordsMax) more; --json lists them all")
        }
        for holder in erasure.holders {
            let fragments = Counted.text(
                holder.receipt.providers.reduce(0) { $0 + $1.fragments.count }, "fragment")
            Output.line(
                "ok  member \(holder.member), node \(holder.node): keys of "
                    + "\(Counted.text(holder.receipt.versions.count, "version")) destroyed "
                    + "\(minute(holder.receipt.keysDestroyedMs)), "
                    + "\(fragments) by \(minute(holder.receipt.finishedMs))")
            for provider in holder.keysOnly {
                Output.line(
                    "keys only  backend \(TerminalText.escaped(provider)) of member "
                        + "\(holder.member) cannot promise deletion: encrypted fragments may "
                        + "remain on IPFS, and the keys are gone")
            }
            for (provider, leftMs) in holder.unasked {
                Output.line(
                    "undetermined  backend \(TerminalText.escaped(provider)) of member "
                        + "\(holder.member) was not checked: it was removed "
                        + "\(minute(leftMs)); any data on it is encrypted, and the keys are gone")
            }
        }
        if let stampedMs = erasure.stampedMs {
            Output.line("ok  on the ledger before \(minute(stampedMs)), according to the authority")
        }
        for finding in findings {
            Output.line("\(finding.standing.rawValue)  node \(finding.node): \(finding.words)")
        }
        Output.line(
            "the certificate is valid: the members above attest that they destroyed these records")
        Output.line(
            "it does not cover other records about the same patient; the custodian lists those "
                + "with `cairn erasure show \(erasure.id)`")
    }

    private static func minute(_ ms: UInt64) -> String { FHIRTime.minute(Int64(clamping: ms)) }

    private static func json(
        _ erasure: ProvenErasure, _ findings: [HolderFinding]
    ) -> [UInt8] {
        let state = erasure.state
        let holders = erasure.holders.map { holder in
            let finding = findings.first { $0.node == holder.node }
            let unasked = holder.unasked.map { provider, leftMs in
                JSONObject.report(["provider": provider, "leftMs": leftMs])
            }
            return JSONObject.report([
                "member": "\(holder.member)", "node": "\(holder.node)",
                "versions": holder.receipt.versions.count,
                "keysDestroyedMs": holder.receipt.keysDestroyedMs,
                "finishedMs": holder.receipt.finishedMs, "unasked": unasked.isEmpty ? nil : unasked,
                "keysOnly": holder.keysOnly.isEmpty ? nil : holder.keysOnly,
                "today": finding?.standing.rawValue, "says": finding?.words,
            ])
        }
        return JSONObject.report([
            "erasure": "\(erasure.id)", "network": erasure.proof.network, "ground": state.ground,
            "reason": state.reason, "asker": Hex.encode(state.asker),
            "officer": Hex.encode(state.officer), "askedMs": state.askedMs,
            "decidedMs": state.decidedMs, "stampedMs": erasure.stampedMs,
            "records": state.records.map { Hex.encode($0) }, "holders": holders,
        ]).bytes
    }
}

extension ProvenErasure.Holder {
    /// The backends that its receipt names without claiming that anything was deleted there.
    var keysOnly: [String] {
        receipt.providers.filter { $0.fragments.isEmpty && $0.leftMs == 0 }.map(\.provider)
    }
}
