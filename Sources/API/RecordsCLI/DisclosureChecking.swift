import CLIKit
import ClientKit
import FHIR
import LedgerCore

/// `cairn verify --disclosure`, apart from the command line.
enum DisclosureChecking {
    static func run(
        _ path: String, _ trust: String, witnesses: [NoteKey], record: String?,
        notBeforeMs: UInt64?, _ output: OutputOptions
    ) throws {
        let report = try check(path, trust, witnesses, notBeforeMs: notBeforeMs)
        guard record == nil || record == report.proof.record else {
            throw CommandFailure(
                .checkFailed, "another-record",
                "the disclosure is valid, but is for record \(report.proof.record)",
                hint: "request a disclosure of the expected record")
        }
        guard !output.json else { return Output.json(json(report)) }
        // Skip the content step, since a disclosure does not prove the whole content.
        for step in report.proof.steps where step.name != "content" {
            Output.line("ok  \(step.name): \(step.value)")
        }
        Output.line("ok  elements: \(report.shown) shown, of at most \(report.leaves)")
        Output.line("the disclosure is valid and shows:")
        Output.json(PrettyJSON.format(try JSONDocument(parsing: report.resource).root))
    }

    private static func check(
        _ path: String, _ trust: String, _ witnesses: [NoteKey], notBeforeMs: UInt64?
    ) throws -> DisclosureReport {
        let verifier = DisclosureVerifier(
            trust: try SnapshotChecking.trust(trust), contracts: Installation.contracts,
            witnesses: witnesses)
        do {
            return try verifier.verify(
                try FileWriting.read(path, bytesMax: WireLimit.proofBytes),
                notBeforeMs: notBeforeMs)
        } catch let refusal as DisclosureRefusal {
            throw CommandFailure(
                .checkFailed, refusal.reason.rawValue,
                "the disclosure is invalid: \(refusal.message)",
                hint: "do not rely on it; ask for a new one")
        }
    }

    static func json(_ report: DisclosureReport) -> [UInt8] {
        JSONObject.report([
            "holds": true, "elementsShown": report.shown, "elementsMax": report.leaves,
            "resource": JSONValue.raw(report.resource[...]),
            "proof": JSONValue.raw(ProofChecking.json(report.proof)[...]),
        ]).bytes
    }
}
