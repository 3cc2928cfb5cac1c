package import AccessPolicy
import AccessAudit
package import FHIR
import Identity
import LedgerCore
import RecordStore
import Vault

/// The Binary that holds an input's bytes.
package struct Original: Equatable, Sendable {
    /// `Binary/id` if it has an id of its own, else its `fullUrl` in the transaction.
    let reference: String
    let mediaType: String
    package let sizeBytes: Int

    private static let prefix = "Binary/"

    var isSeparate: Bool { reference.hasPrefix(Self.prefix) }
    package var id: String { String(reference.dropFirst(Self.prefix.count)) }

    /// A separately stored Binary's id is derived from its bytes and its author, so a retry finds
    /// it.
    init(_ input: ImportInput, _ format: ImportFormat, by author: Identifier, waits: Bool = false) {
        func hash() -> [UInt8] {
            input.large.map { Array($0.key.utf8) } ?? Digest.sha256(input.bytes).bytes
        }
        reference =
            waits || input.large != nil
            ? "\(Self.prefix)import-\(Filing.name(hash() + author.bytes))"
            : ImportTransaction.fullURL(0)
        mediaType = format.mediaType
        sizeBytes = input.sizeBytes
    }

    /// An original whose Binary has an id of its own.
    init(name: String, mediaType: String, sizeBytes: Int) {
        reference = Self.prefix + Records.importPrefix + name
        self.mediaType = mediaType
        self.sizeBytes = sizeBytes
    }

    init?(attachment: JSONView?) {
        guard let url = attachment?["url"]?.string, url.hasPrefix(Self.prefix) else { return nil }
        reference = url
        mediaType = attachment?["contentType"]?.string ?? ""
        sizeBytes = attachment?["size"]?.integer ?? 0
    }

    /// A Binary is read and erased with the records that name it in an Attachment.
    var attachment: JSONObject {
        JSONObject(["contentType": mediaType, "url": reference, "size": sizeBytes])
    }

    /// The `fullUrl` under which a transaction that has `entry` receives the file's bytes.
    var fullURL: String { ImportTransaction.fullURL(0) }

    var entry: JSONObject { entry(at: fullURL) }

    func entry(at fullURL: String) -> JSONObject {
        let members = JSONObject(["contentType": mediaType])
        guard isSeparate else { return .creating("Binary", members, fullURL: fullURL) }
        return .entry(
            "PUT", reference, resource: JSONObject.resource("Binary", id: id, members),
            fullURL: fullURL)
    }

    func isStored(in records: Records) throws -> Bool {
        try records.index.current(type: "Binary", fhirID: id)?.deleted == false
    }

    func upload(_ input: ImportInput, _ records: Records, _ request: WriteRequest) async throws {
        guard try !isStored(in: records) else { return }
        let upload = try FileUpload(records, id: id, mediaType: mediaType, request)
        do {
            if let large = input.large {
                try await large.forEachPiece(upload.append)
            } else {
                try await upload.append(input.bytes)
            }
        } catch {
            await upload.abandon()
            throw error
        }
        _ = try await upload.finish()
    }

    /// Reads the bytes, audited.
    package func read(_ reader: RecordReader) async throws -> [UInt8] {
        try await reader.content(of: try await reader.file(id: id))
    }

    /// The transaction entry of a Provenance that withholds files from everybody, since they name a
    /// second patient.
    package static func withholding(
        _ files: Set<String>, of patient: String, _ reader: RecordReader
    ) -> JSONObject {
        var random = SystemRandomNumberGenerator()
        let provenance = reader.records.provenance(
            of: [patient],
            .concept("urn:cairn:import", "withholding", "Withholding of an original"),
            by: reader.request.caller.person,
            entities: files.sorted().map { ImportTransaction.entity($0, JSONObject(["url": $0])) })
        return .putting(
            "Provenance", id: "\(Records.withdrawalPrefix)\(Identifier(using: &random))", provenance
        )
    }
}
