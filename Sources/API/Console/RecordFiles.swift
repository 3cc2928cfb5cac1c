import AccessPolicy
import ConsoleKit
import FHIR
import FHIRAPI
import FeatureKit
import HTTPKit
import HTTPTypes
import Hummingbird
import LedgerCore
import NIOCore
import NodeSupport
import Proofs
import RecordStore

/// The files that a patient's record names.
enum RecordFiles {
    /// Attachments in document order: a document's contents, a report's forms, a medium's content.
    static func attachments(_ resource: JSONView) -> [JSONView] {
        var found = [JSONView]()
        if let contents = resource["content"] {
            for content in contents.elementsOrSelf {
                if let attachment = content["attachment"] {
                    found.append(attachment)
                } else if content.kind == .object, content["contentType"] != nil {
                    found.append(content)
                }
            }
        }
        if let forms = resource["presentedForm"] { found += Array(forms.elements) }
        return found
    }

    /// The Binary that an attachment names, and its version where it names one; `nil` for any other
    /// address.
    static func binary(_ attachment: JSONView) -> (id: String, version: String?)? {
        guard let url = attachment["url"]?.filled, let file = Attachments.file(at: url),
            ReferenceTarget.isID(file.id)
        else { return nil }
        return file
    }

    /// The Binary of this server in which a file is kept.
    static func kept(_ attachment: JSONView) throws -> (id: String, version: String?) {
        guard let file = binary(attachment) else {
            throw NodeError(
                .notFound, "the file is not stored on this node",
                hint: "ask the record's author")
        }
        return file
    }

    /// Largest file that goes into a proof: a browser holds it a few times.
    static let provenBytesMax = 32 * 1024 * 1024

    /// The media type for inline display, detected from the first bytes and never taken from the
    /// declared type; `nil` if the file must not be shown inline.
    static func shownType(_ first: some Collection<UInt8>) -> String? {
        let kinds: [(String, [UInt8])] = [
            ("application/pdf", Array("%PDF-".utf8)),
            ("image/png", [0x89, 0x50, 0x4e, 0x47, 0x0d, 0x0a, 0x1a, 0x0a]),
            ("image/jpeg", [0xff, 0xd8, 0xff]),
        ]
        return kinds.first { first.starts(with: $0.1) }?.0
    }
}

extension ConsoleHandler {
    /// GET /patients/{id}/records/{type}/{rid}/files/{n}: a download or, with `show=1`, a PDF, PNG
    /// or JPEG shown inline.
    func patientFile() async throws -> Response {
        let parameters = try parameters
        try parameters.requireOnly(["show"])
        let document = try await document()
        let attachment = try attachment(document)
        let wantsShown = parameters.value("show") == "1"
        if let data = attachment["data"]?.filled {
            guard let bytes = Base64.decode(data) else {
                throw NodeError(.unprocessable, "the record's data is not valid base64")
            }
            let type = attachment["contentType"]?.filled ?? Response.octets
            let answer = Response.file(
                mediaType: type, status: .ok, headers: [:],
                body: ResponseBody(byteBuffer: ByteBuffer(bytes: bytes)))
            return wantsShown ? try shown(answer, first: bytes.prefix(8)) : answer
        }
        let reader = try reader
        let kept = try RecordFiles.kept(attachment)
        let file = try await reader.file(id: kept.id, version: kept.version)
        let answer = try await handlers.binary(file, call.withoutQuery)
        guard wantsShown else { return answer }
        return try shown(answer, first: try await first(of: file, reader))
    }

    /// GET /patients/{id}/records/{type}/{rid}/files/{n}/proof: of the Binary that keeps the file,
    /// with its content, for the browser to check. Its record stands in `Cairn-Record`.
    func patientFileProof() async throws -> Response {
        try requireNoQuery()
        let document = try await document()
        let reader = try reader
        let kept = try RecordFiles.kept(try attachment(document))
        let file = try await reader.file(id: kept.id, version: kept.version)
        guard file.sizeBytes <= RecordFiles.provenBytesMax else {
            throw NodeError(
                .unprocessable, "the file is too large to be checked in a browser",
                hint: "save its proof with cairn proof, and check it with cairn verify")
        }
        try await reader.lookup.requireProvable(
            file.row.record, isOpened: true, version: file.row.version)
        let bytes = try await node.proofs.proof(
            of: file.row.record, version: file.row.version, opening: true)
        var answer = Response.bytes(bytes, mediaType: Response.octets)
        answer.headers[.cairnRecord] = "\(file.row.record)"
        return Response.guarded(answer)
    }

    /// The record that the path names, as it is served.
    private func document() async throws -> JSONDocument {
        let reader = try reader
        let patient = try await patientRow()
        let row = try reader.compartment(patient.record).row(
            type: call.argument(1), id: try call.resourceID(2))
        return try JSONDocument(parsing: try ResourceResponse.json(try await reader.opened(row)))
    }

    /// The attachment that the path's number names.
    private func attachment(_ document: JSONDocument) throws -> JSONView {
        let attachments = RecordFiles.attachments(document.root)
        guard let number = Int(call.argument(3)), attachments.indices.contains(number) else {
            throw NodeError(.notFound, "this record has no such file")
        }
        return attachments[number]
    }

    private func first(of file: StoredFile, _ reader: RecordReader) async throws -> [UInt8] {
        guard file.sidecar.form.isFile else {
            let stored = try await reader.opened(file.row)
            return Array(try BinaryResource.content(stored.content).bytes.prefix(8))
        }
        return try await reader.head(of: file, bytes: 8)
    }

    private func shown(_ answer: Response, first: some Collection<UInt8>) throws -> Response {
        guard let type = RecordFiles.shownType(first) else {
            throw NodeError(
                .unsupportedMediaType, "this file is neither a PDF nor a PNG or JPEG",
                hint: "download it and open it in a suitable application")
        }
        var answer = answer
        answer.headers[.contentType] = type
        answer.headers[.contentDisposition] = "inline"
        answer.headers[.contentSecurityPolicy] =
            "default-src 'none'; object-src 'self'; style-src 'unsafe-inline'; "
            + "frame-ancestors 'self'"
        return answer
    }
}

extension Call {
    /// The same call without its query.
    var withoutQuery: Call {
        var call = self
        call.query = nil
        return call
    }
}
