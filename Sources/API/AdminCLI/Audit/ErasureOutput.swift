import CLIKit
import CairnClient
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
        var writer = JSONWriter()
        func number(_ name: String, _ value: UInt64) {
            writer.key(name)
            writer.integer(Int(clamping: value))
        }
        writer.beginObject()
        writer.member("erasure", "\(erasure.id)")
        writer.member("network", erasure.proof.network)
        writer.member("ground", state.ground)
        writer.member("reason", state.reason)
        writer.member("asker", Hex.encode(state.asker))
        writer.member("officer", Hex.encode(state.officer))
        number("askedMs", state.askedMs)
        number("decidedMs", state.decidedMs)
        if let stampedMs = erasure.stampedMs { number("stampedMs", stampedMs) }
        writer.key("records")
        writer.beginArray()
        for record in state.records { writer.string(Hex.encode(record)) }
        writer.endArray()
        writer.key("holders")
        writer.beginArray()
        for holder in erasure.holders {
            writer.beginObject()
            writer.member("member", "\(holder.member)")
            writer.member("node", "\(holder.node)")
            number("versions", UInt64(holder.receipt.versions.count))
            number("keysDestroyedMs", holder.receipt.keysDestroyedMs)
            number("finishedMs", holder.receipt.finishedMs)
            if !holder.unasked.isEmpty {
                writer.key("unasked")
                writer.beginArray()
                for (provider, leftMs) in holder.unasked {
                    writer.beginObject()
                    writer.member("provider", provider)
                    number("leftMs", leftMs)
                    writer.endObject()
                }
                writer.endArray()
            }
            if let finding = findings.first(where: { $0.node == holder.node }) {
                writer.member("today", finding.standing.rawValue)
                writer.member("says", finding.words)
            }
            writer.endObject()
        }
        writer.endArray()
        writer.endObject()
        return writer.bytes
    }
}
