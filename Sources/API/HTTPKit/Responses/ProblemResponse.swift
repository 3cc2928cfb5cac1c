import FHIR
package import HTTPTypes
package import Hummingbird
import LedgerCore
import NIOCore
package import NodeSupport

/// Turns an error into a response. Of an unknown error only the type is logged, under the request's
/// id, and nothing is sent to the client.
package enum ProblemResponse {
    package static func response(
        _ error: any Error, isFHIR: Bool, requestID: String, observer: RequestObserver
    ) -> Response {
        switch error {
        case let error as NodeError: return response(error, isFHIR: isFHIR)
        case let error as MethodNotAllowed:
            var response = response(
                NodeError(.methodNotAllowed, "this method is not allowed for this path"),
                isFHIR: isFHIR)
            response.headers[.allow] = error.allowed.map(\.rawValue).joined(separator: ", ")
            return response
        case let error as MalformedBytes:
            return response(NodeError(.badRequest, error.description), isFHIR: isFHIR)
        default:
            observer.unexpected(error, requestID: requestID)
            return response(
                NodeError(
                    .damaged, "internal error (incident \(requestID))",
                    hint: "report this incident ID to the node's operator"), isFHIR: isFHIR)
        }
    }

    /// The response for an error of the node, with the headers that its code calls for.
    package static func response(_ error: NodeError, isFHIR: Bool) -> Response {
        var headers = HTTPFields()
        if error.code == .unauthorized {
            headers[.wwwAuthenticate] = "Bearer realm=\"cairn\""
        } else if error.isInsufficientScope {
            headers[.wwwAuthenticate] = #"Bearer realm="cairn", error="insufficient_scope""#
        }
        if let seconds = ProblemTable.retryAfterSeconds(error.code) {
            headers[.retryAfter] = String(seconds)
        }
        if let existing = error.existing {
            headers[.cairnRecord] = existing.record
            headers[.cairnVersion] = String(existing.version)
        }
        return Response.json(
            bytes(error, isFHIR: isFHIR), status: ProblemTable.status(error.code), isFHIR: isFHIR,
            headers: headers)
    }

    /// The body: an OperationOutcome, or the API's own error object.
    package static func bytes(_ error: NodeError, isFHIR: Bool) -> [UInt8] {
        isFHIR
            ? OperationOutcome.json(ProblemTable.issues(error))
            : json(error.code.rawValue, error.message, hint: error.hint)
    }

    /// The body of an error outside of FHIR.
    package static func json(_ code: String, _ message: String, hint: String?) -> [UInt8] {
        var writer = JSONWriter()
        writer.beginObject()
        writer.key("error")
        writer.beginObject()
        writer.member("code", code)
        writer.member("message", message)
        if let hint { writer.member("hint", hint) }
        writer.endObject()
        writer.endObject()
        return writer.bytes
    }
}

/// The path exists, but not for this method.
package struct MethodNotAllowed: Error {
    package let allowed: [HTTPRequest.Method]

    package init(allowed: [HTTPRequest.Method]) {
        self.allowed = allowed
    }

}
