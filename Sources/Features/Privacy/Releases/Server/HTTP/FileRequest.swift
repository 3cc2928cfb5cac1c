import CairnKit
import ReleasesContract

/// Describes a request to release a file.
struct FileRequest {
    let asked: ReleaseService.Asked
    /// Whether the viewer made the request.
    let isOwn: Bool
    /// People's names, as far as this member knows them.
    var names: [Identifier: String] = [:]
    /// The name of the member at which they ask.
    var member: String?

    private static let purposes: [PurposeOfUse: String] = [
        .treat: translatable("treatment"), .etreat: translatable("treatment in an emergency"),
        .hpaymt: translatable("payment"),
        .hoperat: translatable("healthcare operations"), .hresch: translatable("research"),
        .pubhlth: translatable("public health"),
        .patrqt: translatable("the patient, at their request"),
    ]
    /// The refusal codes that are recorded on the ledger, as `cairn approve --refuse` takes them.
    private static let reasons = [
        ("not-needed", translatable("it is not needed for this purpose")),
        ("not-for-them", translatable("the requester may not have it")),
        ("other", translatable("of another reason")),
    ]

    private func name(_ person: some Sequence<UInt8>) -> String {
        guard let id = Identifier(person) else { return localized("somebody") }
        return names[id] ?? localized("person \(id.description.prefix(8))")
    }

    /// Who asks for what.
    var question: String {
        let entry = asked.entry
        let purpose = PurposeOfUse(rawValue: entry.asked.purpose)
        let words = localized(
            key: purpose.flatMap { FileRequest.purposes[$0] } ?? entry.asked.purpose)
        let who = name(entry.person)
        let member = member ?? localized("a member")
        if entry.hasNext {
            let policy = (try? SignaturePolicy(entry.next.policy))?.text() ?? "nobody"
            return isOwn
                ? localized("You ask to change the release policy to \(policy).")
                : localized("\(who) of \(member) asks to change the release policy to \(policy).")
        }
        let file =
            asked.file.map { $0.replacing("/_history/", with: ", version ") } ?? localized("a file")
        return isOwn
            ? localized("You ask for \(file), for \(words).")
            : localized("\(who) of \(member) asks for \(file), for \(words).")
    }

    /// Who has approved, and the request's status or deadline.
    var standing: String {
        let entry = asked.entry
        let agreed = entry.stamps.filter(\.refusal.isEmpty).map { name($0.person) }
        let all =
            agreed.isEmpty
            ? localized("Nobody has agreed yet") : localized("Agreed: \(Local.joined(agreed))")
        func minute(_ timeMs: UInt64) -> String { Local.minute(Int64(clamping: timeMs)) }
        switch asked.standing {
        case .pending: return localized("\(all). Open until \(minute(entry.asked.untilMs)).")
        case .approved:
            return localized("\(all). It can be fetched until \(minute(entry.openUntilMs)).")
        case .given where entry.hasNext:
            return localized("\(all). In effect since \(minute(entry.givenMs)).")
        case .given: return localized("\(all). It was fetched on \(minute(entry.givenMs)).")
        case .expired: return localized("\(all). The request has expired: make a new one.")
        case .refused:
            guard let refusal = entry.stamps.first(where: { !$0.refusal.isEmpty }) else {
                return localized("Refused.")
            }
            let reason = FileRequest.reasons.first { $0.0 == refusal.refusal }?.1
            let who = name(refusal.person)
            let time = minute(entry.decidedMs)
            return reason.map {
                localized("Refused by \(who) on \(time), because \(localized(key: $0)).")
            } ?? localized("Refused by \(who) on \(time): \(refusal.refusal).")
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
                    "button", [("class", "first"), ("value", "agreed")], localized("Agree"))
                html.select(
                    localized("Or refuse it, because"), "reason",
                    FileRequest.reasons.map { ($0, localized(key: $1)) })
                html.element("button", [("class", "plain"), ("value", "")], localized("Refuse it"))
            }
        }
    }
}
