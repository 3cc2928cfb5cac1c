package import CairnKit

extension SignalsFeature: PageContributor {
    package static let assets = [
        "signals.css": Asset.File(PackageResources.signals_css, "text/css; charset=utf-8"),
        "signals.js": Asset.File(PackageResources.signals_js, "text/javascript; charset=utf-8"),
    ]

    /// Recordings that the patient's page lists. The timeline has all.
    private static let listedMax = 6
    /// Documents among which they are looked for.
    private static let candidatesMax = 100

    package static func content(_ slot: ContentSlot, _ call: Call, _ handlers: Handlers)
        async throws -> PageSection?
    {
        switch slot {
        case .patient(let patient):
            let items = try await newest(of: patient, try handlers.reader(call)).map {
                WorkItem(
                    $0.title, path: $0.viewerPath(patient: patient.row.fhirID),
                    detail: $0.started.map { Local.date(String($0.prefix(10))) } ?? "")
            }
            guard !items.isEmpty else { return nil }
            return {
                $0.section(localized("Recordings"), id: "recordings") {
                    $0.worklist(items, empty: "")
                }
            }
        case .record(let stored, let patient) where stored.row.type == RecordingDocument.type:
            guard let document = try RecordingDocument(stored), document.isOffered else {
                return nil
            }
            let path = document.viewerPath(patient: patient)
            return { $0.buttonRow(localized("Browse the recording"), path, isPrimary: true) }
        default: return nil
        }
    }

    /// Only those that are shown are audited.
    private static func newest(of patient: StoredVersion, _ reader: RecordReader) async throws
        -> [RecordingDocument]
    {
        let types = RecordingDocument.mediaTypes.map { TokenMatch.anySystem(code: $0) }
        let query = IndexQuery(
            type: RecordingDocument.type,
            clauses: [
                .subject(anyOf: try reader.combined(patient.row.record).subjects),
                .token(parameter: "contenttype", anyOf: types),
            ], sort: .lastUpdatedDescending, limit: candidatesMax)
        var documents: [RecordingDocument] = []
        for found in try reader.records.index.rows(query, in: reader.scope)
        where documents.count < listedMax {
            if let document = try RecordingDocument(try await reader.opened(found.row)),
                document.isOffered, try reader.authorize(.opening, found)
            {
                documents.append(document)
            }
        }
        return documents
    }
}

extension RecordingDocument {
    fileprivate var started: String? { attachment["creation"]?.string ?? json["date"]?.string }

    fileprivate func viewerPath(patient: String) -> String {
        "/patients/\(patient)/signals/\(stored.row.fhirID)"
    }
}

extension SignalHandler {
    func signalViewer() async throws -> Response {
        let reader = try reader
        let patient = try await reader.read(type: "Patient", id: call.argument(0))
        let row = try reader.compartment(patient.row.record).row(
            type: RecordingDocument.type, id: call.argument(1))
        guard let document = try RecordingDocument(try await reader.opened(row)) else {
            throw NodeError(.notFound, "this document names no file of this node")
        }
        let person = try patient.parsed()
        let maySave =
            try caller.roles.contains(where: Permissions.treating.contains)
            && document.stored.sidecar.origin == nil
        return await page(title: document.title, kind: "signal") { html in
            html.styleSheet("signals.css")
            html.element("p", [("class", "quiet")]) { html in
                let path = "/patients/\(patient.row.fhirID)"
                html.element(
                    "a", [("href", path)], person["name"]?.humanName ?? localized("No name"))
                html.text(
                    person["birthDate"]?.string.map { ", " + localized("born \(Local.date($0))") }
                        ?? "")
            }
            html.element("div", [("id", "signal"), ("data-recording", row.reference)]) { html in
                html.raw(
                    """
                    <p id="rate" hidden><strong></strong> <span class="quiet"></span>
                    """)
                if maySave {
                    html.raw(#"<button class="plain" name="save">Save to record</button>"#)
                }
                html.raw(#"</p><p id="problem" class="alert" role="alert" hidden></p>"#)
                html.signalControls()
            }
            html.script("signals.js")
        }
    }
}

extension HTML {
    fileprivate mutating func signalControls() {
        element("output", localized("Loading…"))
        element(
            "canvas", [("tabindex", "0"), ("role", "img"), ("aria-label", localized("Signals"))], ""
        )
        element("div", [("class", "moves"), ("dir", "ltr")]) { html in
            html.void(
                "input",
                [
                    ("name", "start"), ("type", "range"), ("min", "0"), ("step", "any"),
                    ("aria-label", localized("Position")),
                ])
            for (name, label, sign) in [
                ("previous", localized("Previous"), nil), ("out", localized("Zoom out"), "−"),
                ("in", localized("Zoom in"), "+"), ("next", localized("Next"), nil),
            ] {
                html.element(
                    "button", [("class", "plain"), ("name", name), ("aria-label", label)],
                    sign ?? label)
            }
        }
        let list: [Attribute] = [("name", "annotation"), ("aria-label", localized("Annotations"))]
        element("select", list + [("hidden", "")]) {
            $0.element("option", [("value", "")], localized("Go to an annotation…"))
        }
        element("details") { html in
            html.element("summary", localized("Channels"))
            html.element("div", [("id", "channels")], "")
        }
        paragraph(
            localized(
                """
                Swipe or use ← → to move, and + − to zoom. Each channel is scaled to the range \
                beside its name. Not for primary diagnosis.
                """), style: "quiet hint")
    }
}
