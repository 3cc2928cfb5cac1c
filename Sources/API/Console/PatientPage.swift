import AccessAudit
import AccessPolicy
import ConsoleKit
import FHIR
import FeatureKit
import HTTPKit
import Hummingbird
import LedgerCore
import LedgerRuntime
import RecordStore
import SignIn

/// GET /patients/{id}: the answer first, then the frame that the timeline is drawn into.
extension Handlers {
    func patientPage(_ call: Call) async throws -> Response {
        try requireNoQuery(call)
        let row = try await patientRow(call)
        let reader = try reader(call)
        let stored = try await reader.opened(row)
        let document = try JSONDocument(parsing: try stored.served())
        let custodian = try stored.sidecar.origin.flatMap { origin in
            try node.peers.members().first { $0.id == origin.custodian }?.name
        }
        let note = try stored.sidecar.origin.flatMap { origin in
            try node.records.emergencyNote(of: origin.share)
        }
        let patient = document.root
        let name = patient["name"]?.humanName ?? "No name"
        let summary = try await Summary(of: row.record, in: reader.forPeople())
        let launches = (try? launches(call, patient: row.fhirID)) ?? []
        let isOwn = stored.sidecar.patient.map(reader.request.own.contains) == true
        let page = await page(
            call, title: name, kind: "patient", preload: "/patients/\(row.fhirID)/timeline")
        return Response.page(
            page.html { html in
                html.element("article", [("data-patient", row.fhirID)]) { html in
                    html.element("header", [("class", "who")]) { html in
                        html.element("h1", name)
                        html.element("p") { html in
                            let today = FHIRTime.date(Int64(clamping: clock()))
                            html.text(Person.line(patient, today: today))
                            PatientPage.identifiers(&html, patient)
                        }
                        PatientPage.others(&html, patient)
                        if isOwn {
                            PatientPage.ownLinks(&html, row.fhirID)
                        }
                        PatientPage.launches(&html, launches)
                        if let custodian {
                            html.element("p", "A copy of records kept by \(custodian)")
                            if let note {
                                html.element("p", PatientPage.words(note))
                            }
                        }
                    }
                    PatientPage.summary(&html, summary)
                    PatientPage.timeline(&html)
                }
                PatientPage.panel(&html)
            })
    }
}

/// The parts of the page.
enum PatientPage {
    /// Where copies come from whose custodian's node is away, and what else it keeps.
    static func words(_ note: WireEmergencyNote) -> String {
        let all = note.manifest.map { "\($0.count) \($0.type)" }.joined(separator: ", ")
        return "That organisation's node is not responding. This is its emergency data set "
            + "as of \(FHIRTime.minute(Int64(clamping: note.asOfMs))). The full record "
            + "has \(all)."
    }

    static func identifiers(_ html: inout HTML, _ patient: JSONView) {
        var shown = Set<String>()
        for identifier in FindPage.shownIdentifiers(patient) where shown.count < 2 {
            guard let value = identifier["value"]?.filled, shown.insert(value).inserted else {
                continue
            }
            html.element("span", [("class", "id")]) { html in
                html.text((identifier["type"]?.concept ?? "Identifier") + " ")
                html.element("span", [("class", "figures")], value)
            }
        }
    }

    /// Other records of somebody who was registered more than once: an allergy may stand there.
    static func others(_ html: inout HTML, _ patient: JSONView) {
        for link in patient["link"]?.elements.map({ $0 }) ?? [] {
            guard let text = link["other"]?["reference"]?.string,
                case .relative("Patient", let id, _) = ReferenceTarget(text)
            else { continue }
            let isReplaced = link["type"]?.string == "replaced-by"
            html.element("p", [("role", "note")]) { html in
                html.text(
                    isReplaced
                        ? "This record is no longer used. It was replaced by "
                        : "There is more about this person in ")
                html.element("a", [("href", "/patients/\(id)")], "another record")
                html.text(".")
            }
        }
    }

    /// What patients have on their own page besides, and who acts for them.
    static func ownLinks(_ html: inout HTML, _ patient: String) {
        html.element("p") { html in
            html.element("a", [("href", "/patients/\(patient)/access")], "Access log")
            html.text(" · ")
            html.element("a", [("href", "/patients/\(patient)/consents")], "Consent")
            html.text(" · ")
            html.element("a", [("href", "/releases")], "Release requests")
            html.text(" · ")
            html.element("a", [("href", "/keys")], "Your keys")
        }
    }

    /// Applications that can be opened with this patient.
    static func launches(_ html: inout HTML, _ launches: [(name: String, address: String)]) {
        guard !launches.isEmpty else { return }
        html.element("p") { html in
            html.text("Open in ")
            for launch in launches {
                html.element("a", [("href", launch.address)], launch.name)
                html.text(" ")
            }
        }
    }

    static func summary(_ html: inout HTML, _ summary: Summary) {
        html.element("section", [("class", "summary"), ("aria-label", "Summary")]) { html in
            group(
                &html, "Allergies", "allergies", summary.allergies,
                empty: "No allergies are recorded here. The patient may still have some.")
            group(
                &html, "Problems", "problems", summary.problems,
                empty: "No active problem is recorded here.")
            group(
                &html, "Medication", "medication", summary.medication,
                empty: "No current medication is recorded here.")
            group(
                &html, "New", "new", summary.news,
                empty: "Nothing yet. New records will appear here.")
        }
    }

    private static func group(
        _ html: inout HTML, _ title: String, _ id: String, _ lines: [Summary.Line], empty: String
    ) {
        html.element("section", [("class", id), ("aria-labelledby", "h-\(id)")]) { html in
            html.element("h2", [("id", "h-\(id)")]) { html in
                html.text(title)
                if lines.count > 1 {
                    html.element("span", [("class", "count")], " \(lines.count)")
                }
            }
            guard !lines.isEmpty else {
                html.element("p", [("class", "quiet")], empty)
                return
            }
            html.element("ul") { html in
                for line in lines.prefix(Summary.shownMax) { item(&html, line) }
            }
            guard lines.count > Summary.shownMax else { return }
            html.element("details") { html in
                html.element("summary", "\(lines.count - Summary.shownMax) more")
                html.element("ul") { html in
                    for line in lines.dropFirst(Summary.shownMax) { item(&html, line) }
                }
            }
        }
    }

    private static func item(_ html: inout HTML, _ line: Summary.Line) {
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
            }
        }
    }

    static func timeline(_ html: inout HTML) {
        html.element("section", [("class", "time"), ("aria-labelledby", "h-time")]) { html in
            html.element("div", [("class", "tools")]) { html in
                html.element("h2", [("id", "h-time")], "Timeline")
                html.element("div", [("role", "group"), ("aria-label", "Span")]) { html in
                    for (name, span) in [
                        ("All", "all"), ("10 years", "3652"), ("1 year", "365"), ("90 days", "90"),
                    ] {
                        html.element(
                            "button",
                            [("type", "button"), ("data-span", span), ("aria-pressed", "false")],
                            name)
                    }
                }
                html.element("div", [("role", "group"), ("aria-label", "Zoom")]) { html in
                    for (sign, name, act) in [("−", "Zoom out", "out"), ("+", "Zoom in", "in")] {
                        html.element(
                            "button",
                            [("type", "button"), ("data-zoom", act), ("aria-label", name)],
                            sign)
                    }
                }
            }
            html.raw("<div id=\"lanes\" class=\"lanes\" aria-busy=\"true\"></div>")
            html.raw("<p class=\"quiet\" id=\"lanes-state\" role=\"status\">Opening records…</p>")
        }
        html.element("section", [("class", "list"), ("aria-labelledby", "h-list")]) { html in
            html.element("div", [("class", "tools")]) { html in
                html.element("h2", [("id", "h-list")], "Records")
                html.raw("<label class=\"hidden\" for=\"kind\">Record type</label>")
                html.raw("<select id=\"kind\"><option value=\"\">All types</option></select>")
            }
            html.raw("<ol id=\"list\"></ol>")
            html.raw("<button type=\"button\" class=\"plain\" id=\"more\" hidden>Older</button>")
        }
    }

    static func panel(_ html: inout HTML) {
        html.raw("<aside id=\"panel\" class=\"panel\" aria-label=\"Record\" hidden></aside>")
    }
}
