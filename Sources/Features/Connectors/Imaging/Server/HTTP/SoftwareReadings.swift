import CairnKit

/// What programs have said about some studies, as `/api/v1/image-readings` files it.
struct SoftwareReadings {
    private let readings: [StoredVersion]
    private let hasOlder: Bool

    private static let system = "urn:cairn:second-opinion"
    /// Several programs, each run a few times. Older readings are on the timeline.
    private static let shownMax = 10

    /// The readings of a patient's studies that the caller may read, the newest first.
    init(ofStudies ids: [String], subject: Identifier?, _ reader: RecordReader) async throws {
        var found: [FoundRecord] = []
        if let subject, !ids.isEmpty {
            let withdrawn = RecordStatus.void("Observation").map { TokenMatch.anySystem(code: $0) }
            let clauses: [IndexClause] = [
                .subject(anyOf: [subject]),
                .token(
                    parameter: "code", anyOf: [.exact(system: Self.system, code: "image-reading")]),
                .token(parameter: "status", anyOf: withdrawn, negated: true),
                .reference(
                    parameter: "derived-from",
                    anyOf: ids.map { ReferenceMatch(type: Study.type, id: $0) }),
            ]
            found = try reader.find(
                "Observation", clauses, sort: .lastUpdatedDescending, limit: Self.shownMax + 1)
        }
        hasOlder = found.count > Self.shownMax
        readings = try await reader.opened(all: Array(found.prefix(Self.shownMax)))
    }

    /// The readings of the studies that a DiagnosticReport names, or whose order it answers.
    init(beside report: StoredVersion, _ reader: RecordReader) async throws {
        let json = try report.parsed()
        var studies = json.references("imagingStudy").compactMap { $0.id(ofType: Study.type) }
        let orders = json.references("basedOn").compactMap { $0.id(ofType: "ServiceRequest") }
        if !orders.isEmpty {
            let matches = orders.map { ReferenceMatch(type: "ServiceRequest", id: $0) }
            studies += try reader.find(
                Study.type, [.reference(parameter: "basedon", anyOf: matches)], limit: .max
            ).map(\.row.fhirID)
        }
        let subject = try reader.records.index.found(record: report.row.record)?.data.subject
        try await self.init(ofStudies: studies, subject: subject, reader)
    }

    /// `nil` if there are none.
    func section(patient: String) throws -> PageSection? {
        guard !readings.isEmpty else { return nil }
        let parsed = try readings.map { ($0.row.reference, try $0.parsed()) }
        return { html in
            html.styleSheet("imaging.css")
            html.section(localized("Readings by software"), id: "software-readings") { html in
                html.paragraph(localized("These are not a clinician's findings."), style: "quiet")
                for (reference, reading) in parsed {
                    html.softwareReading(reading, path: "/patients/\(patient)#\(reference)")
                }
                if hasOlder { html.paragraph(localized("The timeline has more."), style: "quiet") }
            }
        }
    }
}

extension HTML {
    fileprivate mutating func softwareReading(_ reading: JSONView, path: String) {
        let confidence = reading.items("component")
            .first { $0["code"]?.hasCode(["confidence"]) == true }?["valueQuantity"]?["value"]
        let facts = [
            reading["effectiveDateTime"]?.string.map(Local.date),
            // As it was stored, since rounding could turn 0.996 into certainty.
            confidence?.numberText.map { localized("Confidence \($0) on a scale of 0 to 1") },
        ]
        element("article") { html in
            html.element("h3") { html in
                html.link(reading["device"]?["display"]?.filled ?? localized("No name"), path)
                html.text(" ")
                html.status(localized("Software"))
            }
            html.paragraph(Local.joined(facts.compactMap { $0 }, separator: " · "), style: "quiet")
            html.element("p", reading["valueString"]?.string ?? "")
        }
    }
}
