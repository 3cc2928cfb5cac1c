package import CairnKit
import ClinicalDocumentsParser

extension ClinicalDocumentsFeature: EndpointProvider {
    package static let endpoints = [
        Endpoint.page(
            "/patients/{id}/documents/{rid}", name: "clinicalDocumentPage",
            permission: .rolesOrOwnRecord(Permissions.authors),
            traits: [.onRecords, .inEmergencies],
            summary: "Shows the sections of a C-CDA document or a patient summary.", problems: [404]
        ) { try await DocumentPage($0).response() }.translated,
        Endpoint(
            .get, "/patients/{id}/documents/{rid}/files/{n}", name: "clinicalDocumentFile",
            permission: .rolesOrOwnRecord(Permissions.authors),
            traits: [.onRecords, .inEmergencies],
            documentation: .one(
                "A file within a C-CDA document, counted from 0.", "*/*", APISchema.binary,
                problems: [404, 410, 422])
        ) { try await DocumentPage($0).file() },
    ]
}

extension ClinicalDocumentsFeature: PageContributor {
    package static let assets = [
        "documents.css": Asset.File(PackageResources.documents_css, "text/css; charset=utf-8")
    ]

    /// Documents that the patient's page lists. The timeline has all.
    private static let listedMax = 6
    private static let mediaTypes = ClinicalDocument.Format.allCases.map(\.mediaType)

    package static func content(_ slot: ContentSlot, _ call: Call, _ handlers: Handlers)
        async throws -> PageSection?
    {
        switch slot {
        case .patient(let patient):
            let items = try await documents(of: patient.row, handlers.reader(call))
            guard !items.isEmpty else { return nil }
            return {
                $0.section(
                    localized("Clinical documents"), id: "clinical-documents", listing: items)
            }
        case .record(let stored, let patient) where stored.row.type == "DocumentReference":
            let type = try stored.parsed().attachment?["contentType"]
            let bare = String(type?.string?.prefix { $0 != ";" } ?? "")
            guard (mediaTypes + ["text/xml", "application/xml"]).contains(bare) else { return nil }
            let path = "/patients/\(patient)/documents/\(stored.row.fhirID)"
            return { $0.buttonRow(localized("Read document"), path, isPrimary: true) }
        default: return nil
        }
    }

    private static func documents(of patient: VersionRow, _ reader: RecordReader) async throws
        -> [WorkItem]
    {
        let query = IndexQuery(
            type: "DocumentReference",
            clauses: [
                .subject(anyOf: try reader.combined(patient.record).subjects),
                .token(parameter: "contenttype", anyOf: mediaTypes.map { .anySystem(code: $0) }),
            ], sort: .lastUpdatedDescending, limit: listedMax)
        var items: [WorkItem] = []
        for found in try reader.records.index.rows(query, in: reader.scope)
        where try reader.authorize(.opening, found) {
            let stored = try await reader.opened(found.row)
            let reading = Reading(resource: try stored.parsed())
            let facts = [
                reading.mistake.map(translatedTerm),
                reading.state == "superseded" ? localized("replaced") : nil,
                reading.resource.reference("custodian")?.display,
                reading.resource.attachment?["creation"]?.string.map {
                    Local.date(String($0.prefix(10)))
                },
            ]
            items.append(
                WorkItem(
                    reading.title,
                    path: "/patients/\(patient.fhirID)/documents/\(found.row.fhirID)",
                    detail: Local.joined(facts.compactMap { $0 }, separator: " · ")))
        }
        return items
    }
}

extension JSONView {
    /// Of a DocumentReference.
    fileprivate var attachment: JSONView? { self["content"]?.first?["attachment"] }
}

private struct DocumentPage: RouteHandler {
    let context: RouteContext

    /// The largest file that can be imported.
    private static let documentBytesMax = 32 << 20

    private func open(_ reader: RecordReader) async throws -> (
        patient: StoredVersion, reference: StoredVersion, ClinicalDocument
    ) {
        let patient = try await reader.read(type: "Patient", id: call.resourceID(0))
        let row = try reader.compartment(patient.row.record).row(
            type: "DocumentReference", id: call.resourceID(1))
        let stored = try await reader.opened(row)
        let bytes = try await Self.original(try stored.parsed().attachment, reader)
        return (patient, stored, try Self.document(bytes))
    }

    func file() async throws -> Response {
        try requireNoQuery()
        let files = try await open(reader).2.files
        guard let number = Int(call.argument(2)), files.indices.contains(number) else {
            throw NodeError(.notFound, "this document has no such file")
        }
        return try files[number].response()
    }

    func response() async throws -> Response {
        let reader = try reader
        let (patient, stored, document) = try await open(reader)
        let row = stored.row
        let reference = try stored.parsed()
        let person = try patient.parsed()
        let path = "/patients/\(patient.row.fhirID)"
        // An import lists its entries. A document that came another way may have brought none.
        var missingCount = 0
        if reference["context"]?["related"] == nil, stored.sidecar.origin == nil,
            let subject = reference.reference("subject")?.literal
        {
            missingCount = try document.newEntries(of: subject, in: reader.records).count
        }
        return await page(title: document.title, kind: "document") { html in
            html.styleSheet("documents.css")
            html.element("p", [("class", "quiet")]) { html in
                html.element(
                    "a", [("href", path)], person["name"]?.humanName ?? localized("No name"))
                let facts = [
                    person["birthDate"]?.string.map { localized("born \(Local.date($0))") },
                    document.date.map { localized("written \(Local.date($0))") },
                    document.authors.isEmpty ? nil : document.authors.joined(separator: ", "),
                    document.custodian,
                ]
                html.text(facts.compactMap { $0 }.map { " · \(Local.isolated($0))" }.joined())
            }
            if let status = reference["status"]?.string, status != "current" {
                let words =
                    status == "superseded"
                    ? localized("This document has been replaced.")
                    : localized("This document was entered in error.")
                html.paragraph(words, style: "alert")
            }
            html.buttonRow(
                localized("Download original"), "\(path)/records/\(row.reference)/files/0")
            if missingCount > 0 {
                html.paragraph(
                    localized(
                        """
                        The record lacks \(missingCount) of this document's entries. It was \
                        stored only as a file, or its header does not match the patient.
                        """
                    ),
                    style: "alert")
            }
            html.omissions(of: document)
            html.body(of: document, at: "\(path)/documents/\(row.fhirID)")
        }
    }

    private static func original(_ attachment: JSONView?, _ reader: RecordReader) async throws
        -> [UInt8]
    {
        if let bytes = attachment?["data"]?.string.flatMap(Base64.decode) { return bytes }
        guard let kept = attachment?["url"]?.filled.flatMap(Attachments.file(at:)) else {
            throw NodeError(.notFound, translatable("the document is not stored on this node"))
        }
        let file = try await reader.file(id: kept.id, version: kept.version)
        guard file.sizeBytes <= documentBytesMax else { throw unreadable("it is too large") }
        return try await reader.content(of: file)
    }

    private static func document(_ bytes: [UInt8]) throws -> ClinicalDocument {
        guard let format = ClinicalDocument.Format(recognising: bytes) else {
            throw unreadable("it is neither CDA nor a patient summary")
        }
        do { return try ClinicalDocument(bytes, format: format) } catch {
            throw unreadable("\(error)")
        }
    }

    private static func unreadable(_ reason: String) -> NodeError {
        NodeError(
            .unprocessable, "this document cannot be shown: \(reason)",
            hint: "download it from the patient's timeline")
    }
}

extension HTML {
    /// A shorter document needs no list of contents.
    private static let sectionsUnlistedMax = 6

    fileprivate mutating func omissions(of document: ClinicalDocument) {
        let entries = document.omissions.map { ($0.name.map { "\($0) · " } ?? "") + $0.sentence }
        for (title, count, items) in [
            (localized("Entries that are not imported"), document.omittedCount, entries),
            (localized("Notes on imported entries"), document.remarks.count, document.remarks),
        ] where count > 0 {
            element("details", [("class", "notes")]) { html in
                html.element("summary", "\(title) (\(count))")
                html.element("ul") { html in
                    for item in items { html.element("li", item) }
                    if count > items.count {
                        html.element("li", localized("\(count - items.count) more"))
                    }
                }
            }
        }
    }

    fileprivate mutating func body(of document: ClinicalDocument, at path: String) {
        var files: [String: String] = [:]
        let items = document.files.enumerated().map { number, file in
            let link = "\(path)/files/\(number)"
            if let id = file.id { files[id] = link }
            return WorkItem(
                file.title ?? localized("Open attachment"), path: link, detail: file.mediaType)
        }
        if !items.isEmpty { section(localized("Attachments"), id: "attachments", listing: items) }
        if document.sections.count > Self.sectionsUnlistedMax {
            let listed = document.sections.enumerated().filter { $0.element.depth == 0 }
            element("details", [("class", "notes")]) { html in
                html.element("summary", localized("Contents"))
                html.element("nav", [("class", "contents"), ("aria-label", localized("Sections"))])
                { html in
                    for (number, section) in listed {
                        html.element("a", [("href", "#section-\(number)")], section.title)
                    }
                }
            }
        }
        for (number, section) in document.sections.enumerated() {
            element(
                "section", [("id", "section-\(number)"), ("class", "narrative"), ("dir", "auto")]
            ) { html in
                html.element(section.depth == 0 ? "h2" : "h3", section.title)
                html.narrative(section.narrative, files: files)
            }
        }
    }
}
