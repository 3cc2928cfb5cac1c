import HTTPTypes
import Hummingbird
import LedgerCore

/// The files that pages load, as they were built in.
package enum Asset {
    package struct File: Sendable {
        package let bytes: [UInt8]
        package let mediaType: String
        package let etag: String

        package init(_ bytes: [UInt8], _ mediaType: String) {
            self.bytes = bytes
            self.mediaType = mediaType
            etag = "\"\(Hex.encode(Digest.sha256(bytes).bytes.prefix(12)))\""
        }
    }

    package static let script = "text/javascript; charset=utf-8"
}
