import AccessPolicy
import ConsoleKit
import FHIR
import FeatureKit
import LedgerCore
import LedgerRuntime
import Localization
import NodeSupport

/// What the members are called, to name the source of a record.
struct MemberNames {
    let own: Identifier
    let names: [Identifier: String]

    init(_ node: CairnNode) throws {
        own = node.identity.member
        names = Dictionary(uniqueKeysWithValues: try node.peers.members().map { ($0.id, $0.name) })
    }

    /// "Hospital, Clinic", each once.
    func list(_ members: [Identifier]) -> String {
        var seen = Set<Identifier>()
        return members.filter { seen.insert($0).inserted }.compactMap { names[$0] }
            .joined(separator: ", ")
    }
}

/// The summary at the top of a patient's page.
struct SummaryView {
    private let summary: Summary
    private let patient: JSONView
    private let members: MemberNames
    /// The members whose records are missing.
    private let missing: [Identifier]
    /// False if everything is this member's and nothing is missing.
    private let showsSources: Bool

    init(_ summary: Summary, of patient: JSONView, missing: [MissingMember], _ members: MemberNames)
    {
        self.patient = patient
        self.summary = summary
        self.members = members
        self.missing = missing.map(\.member)
        showsSources = !missing.isEmpty || !summary.sources.isSubset(of: [members.own])
    }

    func writeConflicts(to html: inout HTML) {
        for conflict in summary.conflicts {
            html.element("section", [("class", "conflict")]) { html in
                html.element("h2", localized("These allergy statements disagree"))
                html.element("ul", [("class", "sides")]) { html in
                    for line in conflict { item(&html, line) }
                }
            }
        }
    }

    func write(to html: inout HTML) {
        let lists = summary.allergies + summary.problems + summary.medication

        if lists.isEmpty, summary.conflicts.isEmpty,
            Summary.types.allSatisfy(summary.hiddenTypes.contains)
        {
            return ContactDetails(patient: patient).write(to: &html)
        }
        html.element("section", [("class", "summary"), ("aria-label", localized("Summary"))]) {
            html in
            // A disputed allergy is still where a reader looks for allergies.
            let disputed = summary.conflicts.compactMap { conflict -> Summary.Line? in
                var seen = Set<String>()
                let names = conflict.map(\.what).filter { seen.insert($0.lowercased()).inserted }
                return (conflict.first(where: \.isGrave) ?? conflict.first).map {
                    Summary.Line(
                        reference: $0.reference, what: names.joined(separator: " / "),
                        more: localized("statements disagree"),
                        sources: conflict.flatMap(\.sources),
                        isGrave: true)
                }
            }
            group(
                &html, localized("Allergies"), "allergies", disputed + summary.allergies,
                empty: hidden("AllergyIntolerance")
                    ?? localized("Not recorded here. The patient may still have some."))
            group(
                &html, localized("Problems"), "problems", summary.problems,
                empty: caveat(
                    "Condition",
                    localized("No active problem is among the records that you can read.")))
            group(
                &html, localized("Medication"), "medication", summary.medication,
                empty: caveat(
                    "MedicationRequest",
                    localized("No current medication is among the records that you can read.")))
        }
    }

    /// `nil` if an empty list of this type is known to be whole.
    private func caveat(_ type: String, _ sentence: String) -> String? {
        hidden(type) ?? (summary.doubtfulTypes.contains(type) ? sentence : nil)
    }

    /// An empty list must not say that there is nothing where a role hides it.
    private func hidden(_ type: String) -> String? {
        summary.hiddenTypes.contains(type)
            ? localized("Your role does not show these records. The patient may have some.") : nil
    }

    /// An empty group is left out, unless something could be missing from it.
    private func group(
        _ html: inout HTML, _ title: String, _ id: String, _ lines: [Summary.Line], empty: String?
    ) {
        guard !lines.isEmpty || empty != nil || !missing.isEmpty else { return }
        html.element("section", [("class", id), ("aria-labelledby", "h-\(id)")]) { html in
            html.element("h2", [("id", "h-\(id)")]) { html in
                html.text(title)
                let count = lines.count { !$0.isProhibition }
                if count > 1 {
                    html.text(" ")
                    html.element("span", [("class", "count")], "\(count)")
                }
            }
            guard !lines.isEmpty else {
                let unknown = localized(
                    "Unavailable: records from \(members.list(missing)) are missing.")
                html.element("p", [("class", "quiet")], missing.isEmpty ? empty ?? "" : unknown)
                return
            }
            html.element("ul") { html in
                for line in lines { item(&html, line) }
            }
        }
    }

    private func item(_ html: inout HTML, _ line: Summary.Line) {
        html.element("li") { html in
            html.element(
                "a",
                [("href", "#\(line.reference)"), ("data-record", line.reference)]
            ) { html in
                html.element("span", [("class", line.isGrave ? "what grave" : "what")], line.what)
                if !line.more.isEmpty {
                    html.text(" ")
                    html.element("span", [("class", "quiet")], line.more)
                }
                if line.isUncoded {
                    html.text(" ")
                    html.element("span", [("class", "badge")], localized("uncoded"))
                }
                if line.isExcerpt {
                    html.text(" ")
                    html.element("span", [("class", "badge")], localized("incomplete"))
                }
                if showsSources, !line.sources.isEmpty {
                    html.text(" ")
                    html.element("span", [("class", "source")], members.list(line.sources))
                }
            }
        }
    }
}
