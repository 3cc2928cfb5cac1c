import ConsoleKit
import Contracts
import FHIR
import FeatureKit
import HTTPKit
import Hummingbird
import LedgerCore
import LedgerRuntime
import ReleasesContract

/// GET /releases: files that several people must agree to hand out. Those come first that await an
/// answer of whoever looks.
extension Handlers {
    func askedFiles(_ call: Call) async throws -> Response {
        try requireNoQuery(call)
        let person = try ledgerPerson(call)
        let stamping = try Stamping(person, node)
        var requests = [FileRequest]()
        for asked in try await reader(call).releases() {
            requests.append(try await request(asked, for: person.id))
        }
        let sorted = requests.filter(\.asked.awaitsYou) + requests.filter { !$0.asked.awaitsYou }
        let page = await page(call, title: "Release requests", kind: "releases")
        return Response.page(
            page.html { html in
                html.element("h1", "File release requests")
                html.element(
                    "p", [("class", "lead")],
                    sorted.isEmpty
                        ? "You have no release requests. Requests that need your approval appear "
                            + "here."
                        : "A file is released once enough of the member's approvers agree. One "
                            + "refusal ends the request."
                )
                html.element("ul", [("id", "asked"), ("class", "people")]) { html in
                    for request in sorted { request.write(to: &html) }
                }
                html.element("p", [("role", "status"), ("id", "state")], "")
                stamping.write(&html)
                html.element("script", [("type", "module"), ("src", "/assets/releases.js")], "")
            })
    }

    /// With the names of people and members.
    func request(
        _ asked: ReleaseService.Asked, for person: Identifier
    ) async throws -> FileRequest {
        var request = FileRequest(asked: asked, isOwn: Identifier(asked.entry.person) == person)
        let members = try node.peers.members()
        for bytes in [asked.entry.person] + asked.entry.stamps.map(\.person) {
            guard let id = Identifier(bytes) else { continue }
            request.names[id] = await name(of: id, isOwn: id == person)
        }
        request.member = members.first { $0.id == Identifier(asked.entry.member) }?.name
        return request
    }
}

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
            html.element("p", [("class", "quiet")], standing)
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
