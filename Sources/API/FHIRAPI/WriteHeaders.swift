import AccessPolicy
import FHIR
package import HTTPKit
import HTTPTypes
import Hummingbird
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
import RecordStore

/// What a write's header fields ask for, and what its answer says.
extension FHIRHandler {
    /// Author, stamp and idempotency key of a write.
    func writeRequest() throws -> WriteRequest {
        let caller = try caller
        var stamp: StampedRequest?
        if let header = call.header(.cairnStamp) {
            let read: StampedRequest
            do {
                read = try StampedRequest(header: header)
            } catch {
                throw NodeError(
                    .badRequest, "Cairn-Stamp cannot be parsed",
                    hint: "expected a base64url-encoded RequestStamp (proto/cairn/v1/api.proto)")
            }
            guard read.author == caller.person else {
                throw NodeError(
                    .forbidden, "the author in Cairn-Stamp is not the authenticated user",
                    hint: "sign with the same wallet that authenticates the request")
            }
            stamp = read
        }
        var request = WriteRequest(
            caller: caller, stamp: stamp, idempotencyKey: call.header(.idempotencyKey),
            base: call.serverBase, reader: try reader)
        guard call.endpoint.traits.contains(.takesWriteHeaders) else { return request }
        request.provenance = try call.header(.provenance).map(Self.provenance)
        request.unmodifiedSinceMs = try Conditions.unmodifiedSinceMs(call)
        request.skipsUnchanged = call.preferences.contains(Preference.skipping)
        return request
    }

    private static func provenance(_ field: String) throws -> JSONView {
        guard let resource = try? JSONDocument(parsing: Array(field.utf8)).root,
            resource.resourceType == "Provenance"
        else {
            throw NodeError(
                .badRequest, "X-Provenance is not a Provenance resource in JSON",
                hint: "send one on a single line, without a target")
        }
        return resource
    }

    /// The answer to a single write.
    func answer(
        _ outcome: WriteOutcome, isFile: Bool = false
    ) async throws -> Response {
        var headers = outcome.row.map(ResourceResponse.headers) ?? HTTPFields()
        if let row = outcome.row, !row.deleted {
            headers[.location] = "\(call.fhirBase)/\(ResourceResponse.location(row))"
        }
        if let receipt = outcome.receipt {
            headers[.cairnTransaction] = receipt.transaction.description
            if !receipt.isPending {
                headers[.cairnReceipt] = Base64.encodeURL(Wire.encode(receipt.wire))
            }
        }
        if outcome.isReplay { headers[.idempotencyReplayed] = "true" }
        for warning in outcome.warnings {
            headers.append(HTTPField(name: .warning, value: "299 - \"\(warning.summary)\""))
        }
        let status: HTTPResponse.Status = outcome.effect == .created ? .created : .ok
        let preference = Preference(call)
        if outcome.effect == .unchanged, [.put, .patch].contains(call.head.method) {
            headers[values: .preferenceApplied].append(Preference.skipping)
        }
        if preference == .outcome {
            headers[values: .preferenceApplied].append("return=OperationOutcome")
            return Response.json(
                OperationOutcome.json(outcome.warnings.map(\.issue)), status: status, isFHIR: true,
                headers: headers)
        }
        guard let row = outcome.row, !row.deleted else {
            return Response.empty(.noContent, headers: headers)
        }
        guard preference != .minimal, !isFile else {
            return Response.empty(status, headers: headers)
        }
        do {
            let stored = try await reader.stored(by: outcome, row)
            return Response.json(
                try ResourceResponse.json(stored), status: status, isFHIR: true, headers: headers)
        } catch let error as NodeError where error.code == .busy {
            // The write succeeded, so respond without the resource.
            return Response.empty(status, headers: headers)
        }
    }
}

/// `Prefer: return=…` (RFC 7240). Where nothing is said, a single write sends the resource back,
/// and a bundle does not.
enum Preference {
    case unsaid, minimal, representation, outcome

    /// Asks that an update which changes nothing make no new version.
    static let skipping = "no-op=skip"

    init(_ call: Call) {
        self = .unsaid
        for entry in call.preferences {
            switch entry {
            case "return=minimal": self = .minimal
            case "return=representation": self = .representation
            case "return=OperationOutcome": self = .outcome
            default: continue
            }
            return
        }
    }
}

extension Call {
    /// The entries of `Prefer`, without blanks and quotes.
    package var preferences: [String] {
        (header(.prefer) ?? "").utf8.split { $0 == UInt8(ascii: ",") || $0 == UInt8(ascii: ";") }
            .map { String(decoding: $0.filter { $0 != 0x20 && $0 != 0x22 }, as: UTF8.self) }
    }
}
