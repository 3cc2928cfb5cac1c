import ClinicalModel
import Localization
import NodeSupport
import AccessAudit
import AccessPolicy
import ConsoleKit
import FHIR
import FHIRAPI
import FeatureKit
import HTTPKit
import Hummingbird
import Identity
import LedgerCore
import LedgerRuntime
import RecordStore
import SignIn

/// GET /patients/{id}: the banner and dangers, then the tabs.
extension ConsoleHandler {
    func patientPage() async throws -> Response {
        // A feature's side panel reads these.
        try parameters.requireOnly(["write", "renew", "change", "visits", "bills"])
        let reader = try reader
        let id = try call.resourceID(0)
        if try reader.needsReason(forPatient: id) { return .redirect("/chart-openings/\(id)") }
        let row = try await patientRow()
        let stored = try await reader.opened(row)
        let members = try MemberNames(node)
        let interpret = try interpreting(for: stored)
        async let located = reader.missing.members(asking: row.record)
        async let summary = Summary(of: row.record, in: reader.forChart(of: row).forPeople())
        let treats = try caller.roles.contains(where: Permissions.treating.contains)
        let results = try await ChartResults(
            of: row.record, reader, source: treats ? resultSource : nil, interpret: interpret)
        let person = try reader.combined(row.record)
        let main = try await mainPatient(of: person, asked: stored, reader)
        let own = ([main.row] + person.patients.map(\.row)).first { row in
            let subject = person.patients.first { $0.row == row }?.data.subject
            return subject.map(reader.request.own.contains) == true
        }
        let notes = try notes(on: stored, person, own: own, members)
        let menu = try await ActionMenu(for: main, context)
        let sections = try await handlers.content(.patient(main), call)
        let layout = try await layout(for: main)
        let missing = try await located
        let unlinked = try missing.filter { $0.reason == .unlinked }.compactMap(\.patient)
            .compactMap(reader.records.index.current(record:))
        let banner = try await PatientBanner(stored, missing: missing, reader)
        let view = SummaryView(try await summary, of: try main.parsed(), missing: missing, members)
        let page = await page(
            title: banner.name, kind: "patient")
        return Response.page(
            page.html { html in
                html.element("article", [("data-patient", row.fhirID)]) { html in
                    banner.write(to: &html, isHeading: true)
                    results.writeCritical(to: &html, patient: banner.name)
                    for alert in layout.alerts { alert(&html) }
                    results.writeVitals(to: &html)
                    html.element("div", [("class", "who")]) { html in
                        menu.write(to: &html)
                        notes(&html)
                    }
                    view.writeConflicts(to: &html)
                    PatientPage.missing(
                        &html, missing, unlinked, patient: (own ?? main.row).fhirID,
                        isOwn: own != nil)
                    let summary = Tab("summary", localized("Summary")) { html in
                        view.write(to: &html)
                        for section in sections { section(&html) }
                    }
                    let timeline = Tab(
                        "timeline", localized("Timeline"), content: PatientPage.timeline)
                    html.tabs([summary] + tabs(of: results) + layout.tabs + [timeline])
                    if results.usesCatalogue, let label = resultSource?.interpreter.label {
                        html.paragraph(translated(label), style: "source")
                    }
                }
                for panel in layout.sidePanels { panel(&html) }
                PatientPage.panel(&html)
            })
    }

    /// The patient whom the path names.
    func patientRow() async throws -> VersionRow {
        let id = try call.resourceID(0)
        return try await reader.read(type: "Patient", id: id).row
    }

    private func tabs(of results: ChartResults) -> [Tab] {
        results.isEmpty
            ? [] : [Tab("results", localized("Results")) { results.writeResults(to: &$0) }]
    }

    private func layout(for patient: StoredVersion) async throws -> ChartLayout {
        var all = ChartLayout()
        for feature in node.features.all((any ChartContributor.Type).self) {
            do {
                let layout = try await feature.layout(for: patient, context)
                all.tabs += layout.tabs
                all.sidePanels += layout.sidePanels
                all.alerts += layout.alerts
            } catch let error as NodeError where [.damaged, .unavailable].contains(error.code) {
                all.sidePanels.append {
                    $0.paragraph(
                        localized("Part of this page is missing: \(error.message)."), style: "alert"
                    )
                }
            }
        }
        return all
    }

    private var resultSource: (any ResultSource)? { services.all((any ResultSource).self).first }

    /// Interprets a patient's Observations.
    func interpreting(for stored: StoredVersion) throws
        -> @Sendable (JSONView) -> Interpretation
    {
        let interpreter = resultSource?.interpreter
        let patient = try stored.parsed()
        return { interpreter?.interpret($0, patient: patient) ?? Interpretation() }
    }

    /// Where the records come from, and links to related pages and applications.
    private func notes(
        on stored: StoredVersion, _ person: CombinedPatient, own: VersionRow?,
        _ members: MemberNames
    ) throws -> PageSection {
        let patient = try stored.parsed()
        let reader = try reader
        let origin = stored.sidecar.origin
        let note = try origin.flatMap { try node.records.emergencyNote(of: $0.share) }
        let launches = FailureLog.attempt("listing applications") {
            try handlers.launches(call, patient: stored.row.fhirID)
        }
        return { html in
            PatientPage.others(&html, patient, shown: person.patients.map(\.row.fhirID))
            if let own { PatientPage.ownLinks(&html, own.fhirID) }
            PatientPage.launches(&html, launches ?? [])
            if person.patients.count > 1 {
                html.element("p", PatientPage.words(combining: person, reader, members))
            } else if let custodian = origin.flatMap({ members.names[$0.custodian] }) {
                html.element("p", localized("A copy of records kept by \(custodian)"))
            }
            if let note { html.element("p", PatientPage.words(note)) }
        }
    }

    /// The Patient that the page's forms write to: the one that was asked for, unless it is a copy
    /// or was replaced and the caller may read a better one.
    private func mainPatient(
        of person: CombinedPatient, asked: StoredVersion, _ reader: RecordReader
    ) async throws -> StoredVersion {
        guard let first = person.patients.first?.row, first.record != asked.row.record else {
            return asked
        }
        let isReplaced = try asked.parsed().isReplaced
        guard isReplaced || asked.sidecar.origin != nil else { return asked }
        return try await reader.read(type: "Patient", id: first.fhirID)
    }
}

/// The parts of the page.
enum PatientPage {
    /// The notice that this is an emergency data set, with what the full record contains.
    static func words(_ note: WireEmergencyNote) -> String {
        let all = note.manifest.map { "\($0.count) \($0.type)" }.joined(separator: ", ")
        return localized(
            """
            That organisation's node is not responding. This is its emergency data set as of \
            \(Local.minute(Int64(clamping: note.asOfMs))). The full record has \(all).
            """
        )
    }

    /// Links to the patient's other registrations, which may hold an allergy.
    ///
    /// - Parameter shown: the ids of Patients whose records this page includes.
    static func others(_ html: inout HTML, _ patient: JSONView, shown: [String]) {
        for link in patient.patientLinks {
            guard let id = link.patientID else { continue }
            let isReplaced = link.kind == .replacedBy
            guard isReplaced || !shown.contains(id) else { continue }
            html.element("p", [("role", "note")]) { html in
                let path = "/patients/\(id)"
                if isReplaced {
                    html.localizedText(
                        "This record is no longer used. It was replaced by <a>another record</a>.",
                        links: path)
                } else {
                    html.localizedText(
                        "There is more about this person in <a>another record</a>.", links: path)
                }
            }
        }
    }

    /// The extra links that patients and their guardians get.
    static func ownLinks(_ html: inout HTML, _ patient: String) {
        html.element("p") { html in
            html.element(
                "a", [("href", "/patients/\(patient)/access-log")], localized("Access log"))
            html.text(" · ")
            html.element("a", [("href", "/patients/\(patient)/sharing")], localized("Sharing"))
            html.text(" · ")
            html.element("a", [("href", "/releases")], localized("Release requests"))
            html.text(" · ")
            html.element("a", [("href", "/keys")], localized("Your keys"))
        }
    }

    /// Applications that can be opened with this patient.
    static func launches(_ html: inout HTML, _ launches: [(name: String, address: String)]) {
        guard !launches.isEmpty else { return }
        html.element("p") { html in
            html.text(localized("Open in") + " ")
            for launch in launches {
                html.element("a", [("href", launch.address)], launch.name)
                html.text(" ")
            }
        }
    }

    /// The sentence that names the members whose Patient records the page combines.
    static func words(
        combining person: CombinedPatient, _ reader: RecordReader, _ members: MemberNames
    ) -> String {
        let sources = members.list(
            person.patients.map { reader.access.custodian(of: $0) ?? members.own })
        return localized("Combines \(person.patients.count) linked records: \(sources)")
    }

    /// A line for each member whose records are missing, with the way to get them.
    static func missing(
        _ html: inout HTML, _ missing: [MissingMember], _ unlinked: [VersionRow], patient: String,
        isOwn: Bool
    ) {
        guard !missing.isEmpty else { return }
        html.element("ul", [("class", "missing"), ("aria-label", localized("Missing records"))]) {
            html in
            let silent = missing.filter { $0.reason == .unreachable }.map(\.name)
            if silent.count > 2 {
                let names = Local.joined(silent)
                html.element(
                    "li",
                    localized(
                        """
                        \(names) did not answer in time. Their records may be missing or out of \
                        date.
                        """
                    ))
            }
            let unasked = missing.filter { $0.reason == .notAsked }.map(\.name)
            if !unasked.isEmpty {
                let names = Local.joined(unasked)
                html.element("li", localized("Not asked for records of this patient: \(names)."))
            }
            for member in missing
            where member.reason != .notAsked && (silent.count <= 2 || member.reason != .unreachable)
            {
                html.element("li") { html in
                    html.element("span", translated(member.sentence))
                    guard member.reason != .unreachable, !member.isLost else { return }
                    if let other = unlinked.first(where: { $0.record == member.patient }) {
                        html.linkButton(localized("Open that record"), "/patients/\(other.fhirID)")
                    } else if isOwn {
                        html.linkButton(
                            localized("Connect \(member.name)"), "/patients/\(patient)/sharing")
                    } else if member.reason == .unconfirmed {
                        html.linkButton(localized("Compare the records"), "/identity/\(patient)")
                    } else {
                        html.linkButton(
                            localized("Request access"),
                            "/patients/\(patient)/access-request?member=\(member.member)")
                    }
                }
            }
        }
    }

    static func timeline(_ html: inout HTML) {
        html.element("section", [("class", "time"), ("aria-labelledby", "h-time")]) { html in
            html.element("div", [("class", "tools")]) { html in
                html.element("h2", [("id", "h-time")], localized("Timeline"))
                html.element("div", [("role", "group"), ("aria-label", localized("Span"))]) {
                    html in
                    for (name, span) in [
                        (localized("All"), "all"), (localized("10 years"), "3652"),
                        (localized("1 year"), "365"), (localized("90 days"), "90"),
                    ] {
                        html.element(
                            "button",
                            [("type", "button"), ("data-span", span), ("aria-pressed", "false")],
                            name)
                    }
                }
                html.element("div", [("role", "group"), ("aria-label", localized("Zoom"))]) {
                    html in
                    for (sign, name, act) in [
                        ("−", localized("Zoom out"), "out"), ("+", localized("Zoom in"), "in"),
                    ] {
                        html.element(
                            "button",
                            [("type", "button"), ("data-zoom", act), ("aria-label", name)],
                            sign)
                    }
                }
            }
            html.raw("<div id=\"lanes\" class=\"lanes\" aria-busy=\"true\"></div>")
            html.element(
                "p", [("class", "quiet"), ("id", "lanes-state"), ("role", "status")],
                localized("Opening records…"))
        }
        html.element("section", [("class", "list"), ("aria-labelledby", "h-list")]) { html in
            html.element("div", [("class", "tools")]) { html in
                html.element("h2", [("id", "h-list")], localized("Records"))
                html.element(
                    "label", [("class", "hidden"), ("for", "kind")], localized("Record type"))
                html.element("select", [("id", "kind")]) {
                    $0.element("option", [("value", "")], localized("All types"))
                }
            }
            html.raw("<ol id=\"list\"></ol>")
            html.raw("<button type=\"button\" class=\"plain\" id=\"more\" hidden></button>")
        }
    }

    static func panel(_ html: inout HTML) {
        html.element(
            "aside",
            [
                ("id", "panel"), ("class", "panel"), ("aria-label", localized("Record")),
                ("hidden", ""),
            ], "")
    }
}
