import CairnKit
import ClinicalDocumentsParser
import NIOCore

extension WrappedFile {
    /// Twice the largest document.
    private static let unpackedBytesMax = 64 << 20
    /// An attachment of this size, in base64, leaves room for the rest of its transaction.
    private static let attachedBytesMax = 8 << 20
    /// Rare algorithms, whose archives the reader unpacks.
    private static let archives = [
        "Z": "application/x-compress", "BZ": "application/x-bzip2",
        "Z7": "application/x-7z-compressed",
    ]
    /// What a browser may show, by its first bytes and never by its declared type.
    private static let signatures: [String: [UInt8]] = [
        "application/pdf": Array("%PDF-".utf8), "image/png": [0x89, 0x50, 0x4e, 0x47],
        "image/jpeg": [0xff, 0xd8, 0xff], "image/gif": Array("GIF8".utf8),
    ]

    /// As a FHIR Attachment; `nil` if it is damaged or too large for that.
    var attachment: JSONObject? {
        content(limitBytes: Self.attachedBytesMax).map {
            JSONObject(["contentType": $0.mediaType, "data": Base64.encode($0.bytes)])
        }
    }

    func response() throws -> Response {
        guard let (bytes, type) = content(limitBytes: Self.unpackedBytesMax) else {
            throw NodeError(
                .unprocessable,
                "this file is damaged, or unpacks to more than \(Self.unpackedBytesMax >> 20) MiB",
                hint: "ask the document's sender for it")
        }
        var answer = Response.file(
            mediaType: type, status: .ok, headers: [:],
            body: ResponseBody(byteBuffer: ByteBuffer(bytes: bytes)))
        if Self.signatures[type].map(bytes.starts(with:)) == true {
            answer.headers[.contentDisposition] = "inline"
            answer.headers[.contentSecurityPolicy] =
                "default-src 'none'; object-src 'self'; style-src 'unsafe-inline'; "
                + "frame-ancestors 'self'"
        }
        return answer
    }

    private func content(limitBytes: Int) -> (bytes: [UInt8], mediaType: String)? {
        guard var bytes, bytes.count <= limitBytes else { return nil }
        if let compression {
            if let type = Self.archives[compression] { return (bytes, type) }
            // Senders mix up DF, ZL and GZ.
            guard
                let plain = Inflate.content(of: bytes[...], .gzip, limitBytes: limitBytes)
                    ?? Inflate.content(of: bytes[...], .zlib, limitBytes: limitBytes)
                    ?? Inflate.content(of: bytes[...], .raw, limitBytes: limitBytes)
            else { return nil }
            bytes = plain
        }
        return (bytes, Self.signatures.first { bytes.starts(with: $0.value) }?.key ?? mediaType)
    }
}
