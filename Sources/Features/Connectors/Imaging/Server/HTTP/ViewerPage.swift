package import CairnKit
import ImagingParser

extension ImagingFeature: PageContributor {
    package static let assets = [
        "imaging.css": Asset.File(PackageResources.imaging_css, "text/css; charset=utf-8"),
        "imaging.js": Asset.File(PackageResources.imaging_js, "text/javascript; charset=utf-8"),
        "dicom.js": Asset.File(PackageResources.dicom_js, "text/javascript; charset=utf-8"),
    ]

    /// Studies that the patient's page lists. The timeline has all.
    private static let listedMax = 6

    package static func content(_ slot: ContentSlot, _ call: Call, _ handlers: Handlers)
        async throws -> PageSection?
    {
        switch slot {
        case .patient(let patient):
            let reader = try handlers.reader(call)
            var items: [WorkItem] = []
            for row in try reader.compartment(patient.row.record).newest(
                type: Study.type, atMost: listedMax)
            {
                guard let found = try reader.records.index.found(record: row.record) else {
                    continue
                }
                let study =
                    if found.row == row {
                        try await reader.records.studies.study(found, by: reader)
                    } else {
                        try Study(try await reader.opened(row))
                    }
                guard study.isServed else { continue }
                let path = study.viewerPath(patient: patient.row.fhirID)
                items.append(WorkItem(study.title, path: path, detail: study.summary))
            }
            guard !items.isEmpty else { return nil }
            return { [items] in $0.section(localized("Images"), id: "images", listing: items) }
        case .record(let stored, let patient) where stored.row.type == Study.type:
            let study = try Study(stored)
            guard study.isServed else { return nil }
            let path = study.viewerPath(patient: patient)
            return { $0.buttonRow(localized("View images"), path, isPrimary: true) }
        case .record(let stored, let patient) where stored.row.type == "DiagnosticReport":
            return try await SoftwareReadings(beside: stored, handlers.reader(call))
                .section(patient: patient)
        default: return nil
        }
    }
}

extension Study {
    fileprivate var title: String { json["description"]?.filled ?? localized("Imaging study") }

    fileprivate var summary: String {
        let modalities = json.items("modality").compactMap { $0["code"]?.string }
        let count = instances.count
        let facts: [String?] = [
            json["started"]?.string.map(Local.date), modalities.joined(separator: ", "),
            localized("\(count) image", plural: "\(count) images", count: count),
        ]
        return Local.joined(facts.compactMap { $0 }, separator: " · ")
    }

    fileprivate func viewerPath(patient: String) -> String { "/patients/\(patient)/imaging/\(uid)" }
}

struct ViewerPage: RouteHandler {
    let context: RouteContext

    func response() async throws -> Response {
        let reader = try reader
        let patient = try await reader.read(type: "Patient", id: call.argument(0))
        let study = try await reader.studies.study(uid: call.argument(1))
        _ = try reader.compartment(patient.row.record).row(type: Study.type, id: study.row.fhirID)
        let person = try patient.parsed()
        let subject = try records.index.found(record: study.row.record)?.data.subject
        let reports = try await reports(of: study, subject: subject, reader)
        let readings = try await SoftwareReadings(
            ofStudies: [study.row.fhirID], subject: subject, reader
        ).section(patient: patient.row.fhirID)
        let patientPath = "/patients/\(patient.row.fhirID)"
        return await page(title: study.title, kind: "viewer") { html in
            html.styleSheet("imaging.css")
            html.element("p", [("class", "quiet")]) { html in
                html.element(
                    "a", [("href", patientPath)], person["name"]?.humanName ?? localized("No name"))
                let birth = person["birthDate"]?.string.map {
                    ", " + localized("born \(Local.date($0))")
                }
                html.text("\(birth ?? "") · \(study.summary)")
            }
            for note in study.json.items("note").compactMap({ $0["text"]?.filled }) {
                html.paragraph(note, style: "quiet")
            }
            html.element("div", [("class", "reading")]) { html in
                html.viewer(study)
                html.element("div") { html in
                    html.section(localized("Report", context: "document"), id: "report") { html in
                        for (row, report) in reports {
                            html.report(report, path: "\(patientPath)#\(row.reference)")
                        }
                        guard reports.isEmpty else { return }
                        html.paragraph(localized("This study has no report yet."), style: "quiet")
                    }
                    readings?(&html)
                }
            }
            html.script("imaging.js")
        }
    }

    /// The reports that name the study or answer its order. FHIR R4 cannot search for the former,
    /// so the patient's reports are looked through, and only those that are shown are audited.
    private func reports(of study: Study, subject: Identifier?, _ reader: RecordReader) async throws
        -> [(VersionRow, JSONView)]
    {
        guard let subject else { return [] }
        func references(_ resource: JSONView, _ name: String) -> Set<String> {
            Set(resource.references(name).compactMap(\.literal))
        }
        let query = IndexQuery(
            type: "DiagnosticReport", clauses: [.subject(anyOf: [subject])],
            sort: .lastUpdatedDescending, limit: .max)
        var reports: [(VersionRow, JSONView)] = []
        for found in try records.index.rows(query, in: reader.scope) {
            let report = try await reader.opened(found.row).parsed()
            guard report.counts,
                references(report, "imagingStudy").contains(study.row.reference)
                    || !references(report, "basedOn").isDisjoint(
                        with: references(study.json, "basedOn")),
                try reader.authorize(.opening, found)
            else { continue }
            reports.append((found.row, report))
        }
        return reports
    }
}

extension HTML {
    fileprivate mutating func viewer(_ study: Study) {
        let series = study.series.map { series in
            let name =
                series.json["description"]?.filled ?? series.json["modality"]?["code"]?.filled
            return (series.uid, "\(name ?? localized("Series")) (\(series.instances.count))")
        }
        element("div", [("id", "viewer"), ("data-study", study.uid)]) { html in
            html.element("div", [("class", "controls")]) { html in
                html.select(localized("Series"), "series", series)
                html.viewerControls()
            }
            html.element("div", [("class", "stage")]) { html in
                html.element(
                    "canvas",
                    [("tabindex", "0"), ("role", "img"), ("aria-label", localized("Image"))], "")
                html.element("output", "")
                html.element(
                    "p", [("class", "message"), ("role", "status")], localized("Loading…"))
            }
            html.void(
                "input",
                [
                    ("name", "slice"), ("type", "range"), ("min", "0"), ("max", "0"),
                    ("aria-label", localized("Image number")),
                ])
            html.paragraph(
                localized(
                    """
                    Scroll or use ↑ ↓ to move through the series. Drag to change window and \
                    level, and Shift-drag or use two fingers to pan. Ctrl-scroll or + − zooms. \
                    Not for primary diagnosis.
                    """
                ), style: "quiet hint")
        }
    }

    private mutating func viewerControls() {
        select(localized("Window", context: "image"), "preset", [])
        let number: [Attribute] = [("type", "number"), ("step", "any"), ("dir", "ltr")]
        element("label") { html in
            html.text(localized("Level", context: "image"))
            html.void("input", [("name", "center")] + number)
        }
        element("label") { html in
            html.text(localized("Width", context: "image"))
            html.void("input", [("name", "width"), ("min", "1")] + number)
        }
        element("span") { html in
            for (name, sign, label) in [
                ("out", "−", localized("Zoom out")), ("in", "+", localized("Zoom in")),
            ] {
                html.element(
                    "button", [("class", "plain"), ("name", name), ("aria-label", label)], sign)
                html.text(" ")
            }
            html.element("button", [("class", "plain"), ("name", "reset")], localized("Reset"))
        }
    }

    fileprivate mutating func report(_ report: JSONView, path: String) {
        let author = (report.items("resultsInterpreter") + report.items("performer")).first
        let facts = [
            report["status"]?.filled.map(translatedTerm).map {
                $0.prefix(1).uppercased() + $0.dropFirst()
            },
            author?["display"]?.filled, report["issued"]?.string.map(Local.date),
        ]
        let texts = report.items("presentedForm").compactMap { form -> String? in
            guard form["contentType"]?.string?.hasPrefix("text/plain") == true else { return nil }
            return form["data"]?.string.flatMap(Base64.decode).map {
                String(decoding: $0, as: UTF8.self)
            }
        }
        element("article") { html in
            html.element("h3") {
                $0.element(
                    "a", [("href", path)],
                    report["code"]?.concept ?? localized("Report", context: "document"))
            }
            html.paragraph(Local.joined(facts.compactMap { $0 }, separator: " · "), style: "quiet")
            for text in texts { html.element("p", text) }
            if let conclusion = report["conclusion"]?.filled {
                html.element("p") { $0.element("strong", conclusion) }
            }
        }
    }
}
