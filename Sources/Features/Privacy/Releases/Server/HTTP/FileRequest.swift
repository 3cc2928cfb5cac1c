import ConsoleKit
import Contracts
import FHIR
import LedgerCore
import ReleasesContract

/// A file that somebody asks for, in words.
struct FileRequest {
    let asked: ReleaseService.Asked
    /// Whether whoever looks has asked for it.
    let isOwn: Bool
    /// Of people, as far as this member knows them.
    var names: [Identifier: String] = [:]
    /// The name of the member at which they ask.
    var member: String?

    private static let purposes: [PurposeOfUse: String] = [
        .treat: "treatment", .etreat: "treatment in an emergency", .hpaymt: "payment",
        .hoperat: "healthcare operations", .hresch: "research",
        .pubhlth: "public health", .patrqt: "the patient, at their request",
    ]
    /// Codes that stand on the ledger, as `cairn approve --refuse` takes them.
    private static let reasons = [
        ("not-needed", "it is not needed for this purpose"),
        ("not-for-them", "the requester may not have it"),
        ("other", "of another reason"),
    ]

    private func name(_ person: some Sequence<UInt8>) -> String {
        guard let id = Identifier(person) else { return "somebody" }
        return names[id] ?? "person \("\(id)".prefix(8))"
    }

    /// Who asks for what.
    var question: String {
        let entry = asked.entry
        let purpose = PurposeOfUse(rawValue: entry.asked.purpose)
        let words = purpose.flatMap { FileRequest.purposes[$0] } ?? entry.asked.purpose
        let who = isOwn ? "You ask" : "\(name(entry.person)) of \(member ?? "a member") asks"
        if entry.hasNext {
            let policy = (try? SignaturePolicy(entry.next.policy))?.text() ?? "nobody"
            return "\(who) to change the release policy to \(policy)."
        }
        let file = asked.file.map { $0.replacing("/_history/", with: ", version ") }
        return "\(who) for \(file ?? "a file"), for \(words)."
    }

    /// Who has answered, and until when there is time.
    var standing: String {
        let entry = asked.entry
        let agreed = entry.stamps.filter(\.refusal.isEmpty).map { name($0.person) }
        let all =
            agreed.isEmpty ? "Nobody has agreed yet" : "Agreed: \(agreed.joined(separator: ", "))"
        func minute(_ timeMs: UInt64) -> String { FHIRTime.minute(Int64(clamping: timeMs)) }
        switch asked.standing {
        case .pending: return "\(all). Open until \(minute(entry.asked.untilMs))."
        case .approved: return "\(all). It can be fetched until \(minute(entry.openUntilMs))."
        case .given where entry.hasNext:
            return "\(all). In effect since \(minute(entry.givenMs))."
        case .given: return "\(all). It was fetched on \(minute(entry.givenMs))."
        case .expired: return "\(all). The request has expired: make a new one."
        case .refused:
            guard let refusal = entry.stamps.first(where: { !$0.refusal.isEmpty }) else {
                return "Refused."
            }
            let reason = FileRequest.reasons.first { $0.0 == refusal.refusal }?.1
            return "Refused by \(name(refusal.person)) on \(minute(entry.decidedMs))"
                + (reason.map { ", because \($0)." } ?? ": \(refusal.refusal).")
        }
    }

    func write(to html: inout HTML) {
        html.element("li", [("data-standing", asked.standing.rawValue)]) { html in
            html.element("p") { $0.element("strong", question) }
            html.paragraph(standing, style: "quiet")
            guard asked.awaitsYou else { return }
            html.element(
                "form",
                [("method", "dialog"), ("class", "stack"), ("data-release", "\(asked.id)")]
            ) { html in
                html.element(
                    "button", [("class", "first"), ("value", "agreed")], "Agree")
                html.select("Or refuse it, because", "reason", FileRequest.reasons)
                html.element("button", [("class", "plain"), ("value", "")], "Refuse it")
            }
        }
    }
}
