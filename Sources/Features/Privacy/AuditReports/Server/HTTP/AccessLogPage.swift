import CairnKit
import Consent

/// GET /patients/{id}/access: who looked, for the patient.
extension AccessLogHandler {
    /// Receipts that the page speaks of, the newest.
    private static let receiptsShown = 1_000

    func patientAccess() async throws -> Response {
        try requireNoQuery()
        let patient = try call.resourceID(0)
        let trace = try await trace(of: patient, .listing)
        let found = try await trace.events(newest: Self.receiptsShown)
        var lookers = [Looker]()
        var later = 0
        for receipt in found.receipts {
            if try trace.withholds(receipt) {
                later += 1
                continue
            }
            let unit = try trace.unit(of: receipt)
            let roles = (unit.map { [$0] } ?? receipt.roles)
                .map(ConsentWords.role).joined(separator: ", ")
            let isPersonal = trace.recipient(of: receipt) == nil && !trace.isAutomatic(receipt)
            let isNamed = trace.readers == .name && isPersonal
            let looker = Looker(
                person: isNamed ? Identifier(receipt.person) : nil,
                roles: isPersonal ? roles : "",
                member: try trace.place(of: receipt),
                lastMs: Int64(clamping: receipt.readMs))
            let place = lookers.firstIndex(where: looker.isSame) ?? lookers.count
            if place == lookers.count {
                lookers.append(looker)
                if let name = try trace.foreignName(of: receipt) { lookers[place].name = name }
            }
            let queries = StudyQueries(receipt)
            lookers[place].counts[receipt.use, default: 0] += Int(clamping: queries?.count ?? 1)
            if receipt.rule == AccessStep.emergency.rawValue {
                lookers[place].usedBreakGlass = true
            }
            if let reason = OpeningReason(receipt) { lookers[place].reasons.insert(reason) }
        }
        let names = try await names(of: lookers.compactMap(\.person))
        for place in lookers.indices {
            guard let person = lookers[place].person, lookers[place].name.isEmpty else { continue }
            lookers[place].name = names[person] ?? localized("Person \(person)")
        }
        return await page(title: localized("Access log"), kind: "access") { html in
            html.paragraph(Looker.lead(found), style: "lead")
            html.element("ul") { html in
                for looker in lookers { looker.write(to: &html) }
            }
            if later > 0 {
                html.element(
                    "p",
                    localized("\(later) of them were required by law and are shown later or never.")
                )
            }
            guard trace.guardian == nil else { return }
            html.element("p") { html in
                html.element(
                    "a",
                    [
                        ("href", "/patients/\(patient)/access/list"),
                        ("download", "reads.access"),
                    ],
                    localized("Download the full list, with proof that it is complete"))
            }
        }
    }
}

/// Somebody who looked, and how often.
private struct Looker {
    let person: Identifier?
    let roles: String
    /// Another one, where they read copies, or that got records.
    let member: String?
    let lastMs: Int64
    var name = ""
    var usedBreakGlass = false
    var reasons: Set<OpeningReason> = []
    /// By kind of receipt.
    var counts: [String: Int] = [:]

    /// In the order in which they are told.
    private static let kinds = [
        ("opening", translatable("opened records")),
        ("listing", translatable("found them in lists")),
        ("export", translatable("exported records")), ("refusal", translatable("was refused")),
        ("erasure", translatable("had records permanently erased")),
        ("statistics", translatable("used them for research in an approved study")),
        ("extract", translatable("received them de-identified for an approved study")),
        ("count", translatable("received a public-health count that includes them, without names")),
    ]

    static func lead(_ found: AccessLog.Page) -> String {
        let all = localized(
            "\(found.total) access to these records",
            plural: "\(found.total) accesses to these records", count: found.total)
        let shown = found.receipts.count
        return found.total > UInt64(shown)
            ? localized("\(all), the last \(shown) of them below") : all
    }

    func isSame(_ other: Looker) -> Bool {
        person == other.person && roles == other.roles && member == other.member
    }

    func write(to html: inout HTML) {
        html.element("li") { html in
            // A member that got records has neither.
            var words = [name, roles, member.map { localized("at \($0)") } ?? ""].filter {
                !$0.isEmpty
            }
            if words.count == 1, let member { words = [translatedTerm(member)] }
            html.element("strong", words.first ?? "")
            let more = words.dropFirst().joined(separator: " ")
            if !more.isEmpty { html.element("span", [("class", "quiet")], " \(more)") }
            let acts = Looker.kinds.compactMap { kind, words in
                counts[kind].map {
                    localized(key: words) + " "
                        + localized("once", plural: "\($0) times", count: $0)
                }
            }
            html.element(
                "p", localized("\(Local.joined(acts)); last on \(Local.minute(lastMs))"))
            for reason in OpeningReason.allCases where reasons.contains(reason) {
                html.element("p", reason.sentence)
            }
            if usedBreakGlass {
                html.element("p", localized("Used emergency (break-glass) access."))
            }
        }
    }
}
