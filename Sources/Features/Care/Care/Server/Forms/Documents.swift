import CairnKit

/// Notes and uploaded files.
extension EntryForm {
    /// By LOINC code.
    static let noteTypes: [Field.Option] = [
        ("11506-3", "Progress note"), ("34117-2", "History and physical note"),
        ("34746-8", "Nurse note"), ("11488-4", "Consult note"), ("28570-0", "Procedure note"),
        ("18842-5", "Discharge summary"),
    ]

    /// What the consultation panel offers beside a note's text.
    static var noteDetails: [Field] {
        [
            Field("type", localized("Type"), .select(noteTypes.shown)),
            Field("time", localized("Date"), .dateTime), Field("title", localized("Title")),
        ].map { $0.prefixed("note.") }
    }

    /// Takes one note from a program. The console writes notes in the consultation panel.
    static let note = EntryForm(
        name: "note", label: translatable("Note"), title: translatable("Write a note"),
        roles: CareRoles.clinicians,
        fields: { _ in
            [
                Field("type", localized("Type"), .select(noteTypes.shown), isRequired: true),
                Field("title", localized("Title")),
                Field("text", localized("Note"), .lines, isRequired: true),
                .time(localized("Date")), .sensitivity,
            ]
        },
        entries: { chart, values in
            [.creating("DocumentReference", try chart.clinicalNote(values["text"] ?? "", values))]
        })

    static let document = EntryForm(
        name: "document", label: translatable("Upload"), title: translatable("Upload a document"),
        button: translatable("Upload"),
        roles: CareRoles.reception,
        fields: { chart in
            chart.offerGenome()
            return [
                Field(
                    "file", localized("File"), .file, isRequired: true,
                    hint: localized("Up to \(FormValues.fileBytesMax >> 20) MiB.")),
                Field("title", localized("Title"), isRequired: true), .time(localized("Date")),
                .sensitivity,
            ]
        },
        entries: { chart, values in
            guard let file = values.file("file") else {
                throw FormError("file", localized("Choose a file."))
            }
            let binary = JSONObject([
                "contentType": file.mediaType, "data": Base64.encode(file.bytes),
            ])
            let attachment = JSONObject([
                "contentType": file.mediaType, "url": JSONObject.entryURL(0),
                "size": file.bytes.count, "title": file.name,
            ])
            return [
                .creating("Binary", binary, fullURL: JSONObject.entryURL(0)),
                .creating("DocumentReference", try chart.document(attachment, type: nil, values)),
            ]
        })
}

extension Chart {
    /// A lone member's menu has no entry for a genome, so the upload form leads there.
    fileprivate func offerGenome() {
        let routes = handler.node.features.all((any EndpointProvider.Type).self).flatMap {
            $0.endpoints
        }
        guard handler.may(CareRoles.doctors),
            routes.contains(where: { $0.operation == "genomeForm" })
        else { return }
        let path = "/new-genome/\(patient.id)"
        introduce { $0.element("p") { $0.link(localized("Add genome"), path) } }
    }

    /// A note of the chosen `type`, or else of the usual one for its author's role.
    func clinicalNote(_ text: String, _ values: FormValues) throws -> JSONObject {
        let code = values["type"] ?? (handler.may(CareRoles.doctors) ? "11506-3" : "34746-8")
        return try note(text, code: code, type: EntryForm.noteTypes.label(of: code), values)
    }

    /// - Parameter code: of its type, in LOINC.
    func note(_ text: String, code: String?, type: String?, _ values: FormValues) throws
        -> JSONObject
    {
        let attachment = JSONObject([
            "contentType": "text/plain; charset=utf-8", "data": Base64.encode(Array(text.utf8)),
            "title": values["title"] ?? type,
        ])
        return try document(
            attachment, type: code.map { .coded(Systems.loinc, $0, text: type) } ?? .text(type),
            values)
    }

    fileprivate func document(_ attachment: JSONObject, type: JSONObject?, _ values: FormValues)
        throws -> JSONObject
    {
        JSONObject([
            "meta": values.meta, "status": "current", "docStatus": "final", "type": type,
            "subject": subject,
            "date": try handler.past("time", values) ?? time.text, "author": [author],
            "description": values["title"],
            "content": [JSONObject(["attachment": attachment])],
            "context": JSONObject(["encounter": encounter.map { [$0] }]),
        ])
    }
}

extension CareRecord {
    /// The plain texts inside a DocumentReference.
    var notes: [String] {
        json.items("content").compactMap { content in
            guard let attachment = content["attachment"],
                attachment["contentType"]?.string?.hasPrefix("text/plain") == true,
                let bytes = attachment["data"]?.string.flatMap(Base64.decode)
            else { return nil }
            return String(validating: bytes, as: UTF8.self)
        }
    }
}
