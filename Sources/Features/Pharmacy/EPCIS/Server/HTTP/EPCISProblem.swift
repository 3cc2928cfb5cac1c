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
        let code = error?.code.rawValue ?? "http-\(status.code)"
        let problem = JSONObject([
            "type": "epcisException:\(exception)Exception", "title": status.reasonPhrase,
            "status": status.code, "detail": detail,
            // An extension member, which Cairn's own clients read.
            "error": JSONObject(["code": code, "message": detail, "hint": error?.hint]),
        ])
        var headers = plain.headers
        headers[.contentLength] = nil
        return .bytes(
            problem.bytes, mediaType: "application/problem+json", status: status, headers: headers)
    }
}
