import FHIR
import HTTPKit
import HTTPTypes
import Hummingbird
import NodeSupport

/// Failures under `/epcis` as problem details (RFC 9457), with the exception types of EPCIS 2.0.
enum EPCISProblem {
    /// - Parameter plain: the response that the error gets elsewhere, for its status and headers.
    static func response(_ error: any Error, _ plain: Response, isCapture: Bool) -> Response {
        let (status, error) = (plain.status, error as? NodeError)
        let exception =
            switch status.code {
            case 400: isCapture ? "Validation" : "QueryParameter"
            case 401, 403: "Security"
            case 404: "NoSuchName"
            case 406: "NotAcceptable"
            case 413: isCapture ? "CaptureLimitExceeded" : "QueryTooLarge"
            case 415: "UnsupportedMediaType"
            default: "Implementation"
            }
        let detail = error?.message ?? status.reasonPhrase.lowercased()
        var writer = JSONWriter()
        writer.beginObject()
        writer.member("type", "epcisException:\(exception)Exception")
        writer.member("title", status.reasonPhrase)
        writer.key("status")
        writer.integer(status.code)
        writer.member("detail", detail)
        // An extension member, which Cairn's own clients read.
        writer.key("error")
        writer.beginObject()
        writer.member("code", error?.code.rawValue ?? "http-\(status.code)")
        writer.member("message", detail)
        if let hint = error?.hint { writer.member("hint", hint) }
        writer.endObject()
        writer.endObject()
        var headers = plain.headers
        headers[.contentLength] = nil
        return .bytes(
            writer.bytes, mediaType: "application/problem+json", status: status, headers: headers)
    }
}
