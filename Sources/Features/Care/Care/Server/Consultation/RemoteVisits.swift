import CairnKit
import Portal

/// An open visit of class `VR`, and the link by which its call is joined.
struct RemoteVisit {
    let record: CareRecord
    /// `nil` for a telephone call, or if the caller may not read the appointment.
    let link: String?

    /// `nil` for any other record. The visit's own link comes before its appointment's.
    init?(_ record: CareRecord, _ care: CareReader) async throws {
        guard record.type == "Encounter", record.json["class"]?["code"]?.string == "VR",
            StatusChange.visit.states.contains(record.reading.state ?? "")
        else { return nil }
        self.record = record
        if let own = record.meetingLink {
            link = own
        } else {
            let booked = record.json.references("appointment").first?.literal
            link = try await care.resolve(booked)?.meetingLink
        }
    }

    /// Writes the button, or says that there is no link.
    func writeLink(_ html: inout HTML) {
        guard let link else {
            return html.paragraph(
                localized("No meeting link is available for this visit."), style: "quiet")
        }
        html.element("p", [("class", "buttons")]) { $0.meetingButton(link, isPrimary: true) }
    }
}

/// Finds a patient's open remote visits, for the chart and for the patient's own pages.
struct RemoteVisits: CareHandler {
    let care: CareReader

    /// A patient has one open visit at each member.
    private static let visitsMax = 10

    /// For the page of a Patient, or of the caller's appointments.
    func section(of patient: VersionRow) async throws -> PageSection? {
        Self.section(try await visits(of: patient).map { (nil, $0) })
    }

    /// For the home page: the calls that the caller or their wards can join now.
    func ownSection() async throws -> PageSection? {
        var listed: [(ward: String?, visit: RemoteVisit)] = []
        for account in try Accounts(node: node).all(of: caller) {
            for visit in try await visits(of: account.row) where visit.link != nil {
                // Linked registrations show the same visits.
                if listed.contains(where: { $0.visit.record.id == visit.record.id }) { continue }
                let ward = account.isWard ? try await care.patientName(visit.record) : nil
                listed.append((ward, visit))
            }
        }
        return Self.section(listed)
    }

    /// The link of an open remote visit, given the visit or the appointment that it fulfils.
    func link(of record: CareRecord) async throws -> String? {
        guard record.type == "Appointment" else { return try await RemoteVisit(record, care)?.link }
        guard record.meetingLink != nil, record.reading.state == "fulfilled" else { return nil }
        let booked = ReferenceMatch(type: record.type, id: record.id)
        return try await visits(.reference(parameter: "appointment", anyOf: [booked])).first?.link
    }

    private func visits(of patient: VersionRow) async throws -> [RemoteVisit] {
        try await visits(.subject(anyOf: try reader.combined(patient.record).subjects))
    }

    private func visits(_ clause: IndexClause) async throws -> [RemoteVisit] {
        let clauses: [IndexClause] = [
            clause, .status(StatusChange.visit.states),
            .token(parameter: "class", anyOf: [.anySystem(code: "VR")]),
        ]
        let found = try reader.find(
            "Encounter", clauses, sort: .lastUpdatedDescending, limit: Self.visitsMax)
        var visits: [RemoteVisit] = []
        for stored in try await reader.opened(all: found) {
            if let visit = try await RemoteVisit(CareRecord(stored, for: reader), care) {
                visits.append(visit)
            }
        }
        return visits
    }

    private static func section(_ listed: [(ward: String?, visit: RemoteVisit)]) -> PageSection? {
        guard !listed.isEmpty else { return nil }
        return { html in
            html.section(localized("Remote visit in progress"), id: "remote-visit") { html in
                for (ward, visit) in listed {
                    let start = LocalTime.words(visit.record.reading.time.start)
                    html.element("p", line(ward, start, visit.record.clinician?.display))
                    visit.writeLink(&html)
                }
            }
        }
    }
}

extension CareRecord {
    /// The meeting link of an Appointment or Encounter. Any FHIR client can write one, so only
    /// https links are returned.
    var meetingLink: String? {
        json.extensions(Visit.virtualService(of: type))
            .flatMap { $0.items("extension") }.compactMap { $0["valueUrl"]?.string }
            .first { $0.hasPrefix("https://") }
    }

    /// The meeting link of an Appointment that is still to be kept.
    var comingMeetingLink: String? {
        let isOver = ["cancelled", RecordStatus.enteredInError, "fulfilled", "noshow"].contains(
            reading.state ?? "")
        return type == "Appointment" && !isOver ? meetingLink : nil
    }
}

extension HTML {
    /// Opens the call in a new tab, and tells its service nothing about this page.
    mutating func meetingButton(_ link: String, isPrimary: Bool = false) {
        let attributes: [Attribute] = [
            ("class", isPrimary ? "button first" : "button"), ("href", link),
            ("target", "_blank"), ("rel", "noreferrer"),
        ]
        element("a", attributes, localized("Join meeting"))
    }
}
