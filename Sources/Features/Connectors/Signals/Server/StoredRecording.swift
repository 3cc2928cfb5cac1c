import CairnKit

/// A DocumentReference that names a file of this node.
struct RecordingDocument: Sendable {
    let stored: StoredVersion
    let json: JSONView
    let attachment: JSONView
    let file: (id: String, version: String?)

    static let type = "DocumentReference"
    /// What `cairn put` and other systems call these files.
    static let mediaTypes = [
        Recording.mediaType, "application/EDF", "application/x-edf", "application/bdf",
        "application/x-bdf", "application/octet-stream",
    ]

    /// Takes the first attachment that is marked as a recording, or else the first file.
    init?(_ stored: StoredVersion) throws {
        json = try stored.parsed()
        let files = json.items("content").compactMap { $0["attachment"] }.compactMap { attachment in
            attachment["url"]?.string.flatMap(Attachments.file(at:)).map { (attachment, $0) }
        }
        guard let chosen = files.first(where: { Self.isMarked($0.0) }) ?? files.first else {
            return nil
        }
        self.stored = stored
        attachment = chosen.0
        file = chosen.1
    }

    /// Whether the console offers it as a recording, without having opened its file.
    var isOffered: Bool {
        Self.isMarked(attachment) && !json.isEnteredInError
    }

    var title: String { json["description"]?.string ?? attachment["title"]?.string ?? "Recording" }

    private static func isMarked(_ attachment: JSONView) -> Bool {
        let type = attachment["contentType"]?.string?.lowercased() ?? ""
        let name = attachment["title"]?.string?.lowercased() ?? ""
        return ["/edf", "-edf", "/bdf", "-bdf"].contains(where: type.hasSuffix)
            || [".edf", ".bdf"].contains(where: name.hasSuffix)
    }
}

/// Opens stored files as recordings, decided and audited.
struct RecordingReader {
    let reader: RecordReader

    init(_ reader: RecordReader) { self.reader = reader }

    /// Opens a DocumentReference's file, or a Binary, as a recording.
    func recording(type: String, id: String) async throws -> (Recording, RecordingDocument?) {
        if type == "Binary" { return (try await recording(in: try await reader.file(id: id)), nil) }
        guard type == RecordingDocument.type else {
            throw NodeError(.notFound, "a recording is a DocumentReference or a Binary")
        }
        guard let document = try RecordingDocument(try await reader.read(type: type, id: id)) else {
            throw NodeError(.unprocessable, "this DocumentReference names no file of this node")
        }
        let file = try await reader.file(id: document.file.id, version: document.file.version)
        return (try await recording(in: file), document)
    }

    private func recording(in file: StoredFile) async throws -> Recording {
        guard file.sidecar.form.isFile else {
            // A Binary that was sent as JSON has no ranges, and is small.
            return try await Recording(reader.content(of: file))
        }
        return try await Recording(sizeBytes: file.sizeBytes) {
            try await reader.bytes(of: file, in: $0)
        }
    }
}
