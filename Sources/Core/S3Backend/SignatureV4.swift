import Crypto
import LedgerCore
import Vault

/// AWS Signature Version 4 in the `Authorization` header, over all headers that are given and the
/// digest of the body. Pure: the time is handed in.
///
/// Source: Amazon S3 API Reference, "Signature Calculations for the Authorization Header:
/// Transferring Payload in a Single Chunk".
struct SignatureV4 {
    /// What is signed.
    struct Request {
        var method: String
        /// Percent-encoded, from `/` on.
        var path: String
        /// Not encoded.
        var query: [(name: String, value: String)] = []
        /// With `host` and `x-amz-date`; each name once.
        var headers: [(name: String, value: String)]
        /// SHA-256 of the body in hexadecimal.
        var payload: String
    }

    let credentials: S3Credentials
    let region: String
    var service = "s3"

    private static let algorithm = "AWS4-HMAC-SHA256"

    /// The header's value. `time`: as in `x-amz-date`, such as `20130524T000000Z`.
    func authorization(_ request: Request, time: String) -> String {
        let headers = request.headers.map { ($0.name.lowercased(), Self.trimmed($0.value)) }
            .sorted { $0.0 < $1.0 }
        let signed = headers.map(\.0).joined(separator: ";")
        let canonical = [
            request.method, request.path, Self.queryText(request.query),
            headers.map { "\($0):\($1)\n" }.joined(), signed, request.payload,
        ].joined(separator: "\n")
        let day = String(time.prefix(8))
        let scope = "\(day)/\(region)/\(service)/aws4_request"
        let text = [
            Self.algorithm, time, scope, Digest.sha256(Array(canonical.utf8)).description,
        ].joined(separator: "\n")
        var key = SymmetricKey(data: Array("AWS4\(credentials.secret)".utf8))
        for part in [day, region, service, "aws4_request"] {
            let code = HMAC<SHA256>.authenticationCode(for: Array(part.utf8), using: key)
            key = SymmetricKey(data: code)
        }
        let signature = HMAC<SHA256>.authenticationCode(for: Array(text.utf8), using: key)
        return "\(Self.algorithm) Credential=\(credentials.keyID)/\(scope), "
            + "SignedHeaders=\(signed), Signature=\(Hex.encode(Array(signature)))"
    }

    /// A query as it is signed, and sent: encoded, in the order of names.
    static func queryText(_ query: [(name: String, value: String)]) -> String {
        query.map { (encoded($0.name), encoded($0.value)) }.sorted { $0 < $1 }
            .map { "\($0)=\($1)" }.joined(separator: "&")
    }

    /// Percent-encodes all but unreserved characters (RFC 3986 section 2.3).
    static func encoded(_ text: String) -> String {
        var result: [UInt8] = []
        for byte in text.utf8 {
            switch byte {
            case 0x30...0x39, 0x41...0x5a, 0x61...0x7a, 0x2d, 0x2e, 0x5f, 0x7e: result.append(byte)
            default: result += [UInt8(ascii: "%")] + Hex.encode([byte]).uppercased().utf8
            }
        }
        return String(decoding: result, as: UTF8.self)
    }

    /// Trims spaces and collapses runs of them.
    private static func trimmed(_ value: String) -> String {
        value.split(separator: " ").joined(separator: " ")
    }
}
