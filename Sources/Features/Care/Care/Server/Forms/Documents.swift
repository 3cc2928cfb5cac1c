import CairnKit

/// Notes and uploaded files.
extension EntryForm {
    /// By LOINC code.
    private static let noteTypes: [Field.Option] = [
        ("11506-3", "Progress note"), ("34117-2", "History and physical note"),
        ("34746-8", "Nurse note"), ("11488-4", "Consult note"), ("28570-0", "Procedure note"),
        ("18842-5", "Discharge summary"),
    ]

    static let note = EntryForm(
        name: "note", label: translatable("Note"), title: translatable("Write a note"),
        roles: CareRoles.clinicians,
        fields: { chart in
            [
                Field(
                    "type", localized("Type"), .select(noteTypes.shown), isRequired: true,
                    initial: chart.handler.may(CareRoles.doctors) ? "11506-3" : "34746-8"),
                Field("title", localized("Title")),
                Field("text", localized("Note"), .lines, isRequired: true),
                .time(localized("Date")), .sensitivity,
            ]
        },
        entries: { chart, values in
            let type = noteTypes.label(of: values["type"])
            let attachment = JSONObject([
                "contentType": "text/plain; charset=utf-8",
                "data": values["text"].map { Base64.encode(Array($0.utf8)) },
                "title": values["title"] ?? type,
            ])
            let code = values["type"].map { JSONObject.coded(Systems.loinc, $0, text: type) }
            return [try chart.document(attachment, type: code, values)]
        })

    static let document = EntryForm(
        name: "document", label: translatable("Upload"), title: translatable("Upload a document"),
        button: translatable("Upload"),
        roles: CareRoles.reception,
        fields: { _ in
            [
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
                try chart.document(attachment, type: nil, values),
            ]
        })
}

extension Chart {
    fileprivate func document(
        _ attachment: JSONObject, type: JSONObject?, _ values: FormValues
    ) throws -> JSONObject {
        .creating(
            "DocumentReference",
            JSONObject([
                "meta": values.meta, "status": "current", "docStatus": "final", "type": type,
                "subject": subject, "date": try handler.past("time", values), "author": [author],
                "description": values["title"], "content": [JSONObject(["attachment": attachment])],
                "context": JSONObject(["encounter": encounter.map { [$0] }]),
            ]))
    }
}
