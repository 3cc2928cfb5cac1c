import HTTPKit
import HTTPTypes
import NodeSupport
import RecordStore

/// Header fields of resumable uploads (draft-ietf-httpbis-resumable-upload, sections 4 and 5).
///
/// They are structured fields (RFC 9651). Parameters are ignored, and a malformed item counts as
/// absent.
enum UploadFields {
    /// A boolean, such as `Upload-Complete: ?1`.
    static func flag(_ field: String?) -> Bool? {
        switch item(field) {
        case "?1": true
        case "?0": false
        default: nil
        }
    }

    /// A number of bytes, of at most 15 digits.
    static func bytes(_ field: String?) -> UInt64? {
        guard let text = item(field), (1...15).contains(text.utf8.count),
            text.utf8.allSatisfy({ (0x30...0x39).contains($0) })
        else { return nil }
        return UInt64(text)
    }

    private static func item(_ field: String?) -> Substring? {
        guard let field else { return nil }
        var text = field.prefix { $0 != ";" }
        while text.first == " " { text.removeFirst() }
        while text.last == " " { text.removeLast() }
        return text
    }

    /// What the fields of a request say of the part that it brings.
    ///
    /// - Throws: `badRequest` where two of them contradict each other.
    static func part(_ call: Call, offset: UInt64, isLast: Bool) throws -> UploadPart {
        var length = bytes(call.header(.uploadLength))
        if isLast, let announced = call.body.announcedBytes {
            let end = offset + UInt64(clamping: announced)
            guard length ?? end == end else {
                throw NodeError(
                    .badRequest, "Upload-Length does not equal the offset plus Content-Length")
            }
            length = end
        }
        return UploadPart(
            offset: offset, isLast: isLast, lengthBytes: length, isSigned: call.body.isSigned)
    }

    /// The headers that report an upload's status.
    static func headers(_ status: UploadStatus, _ files: FileLimits) -> HTTPFields {
        var headers = HTTPFields()
        headers[.uploadComplete] = status.isComplete ? "?1" : "?0"
        headers[.uploadOffset] = String(status.sizeBytes)
        if let length = status.lengthBytes { headers[.uploadLength] = String(length) }
        if !status.isComplete { headers[.uploadLimit] = limit(files, age: status.secondsLeft) }
        return headers
    }

    /// The value of `Upload-Limit`.
    static func limit(_ files: FileLimits, age seconds: UInt64) -> String {
        "max-size=\(files.bytesMax), max-age=\(seconds)"
    }
}

extension HTTPField.Name {
    static let uploadComplete = own("Upload-Complete")
    static let uploadOffset = own("Upload-Offset")
    static let uploadLength = own("Upload-Length")
    static let uploadLimit = own("Upload-Limit")
}
