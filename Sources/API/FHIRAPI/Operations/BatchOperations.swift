import FHIR
import HTTPKit
import HTTPTypes
import LedgerCore
import NodeSupport
import RecordStore

/// Operations, `metadata` and `_search` as entries of a batch. The record store knows only
/// interactions and refuses these, so they go to their routes afterwards, in order.
extension FHIRHandler {
    /// Each may take as long as a request of its own.
    private static let operationsMax = 100

    /// Their response entries, by position.
    func operations(
        in body: [UInt8], after outcome: BundleOutcome
    ) async throws -> [Int: BundleWriter.Entry] {
        let refused = outcome.entries.indices.filter {
            if case .failed = outcome.entries[$0] { true } else { false }
        }
        guard outcome.kind == .batch, !refused.isEmpty else { return [:] }
        let entries = try JSONDocument(input: body).root.items("entry")
        var answers = [Int: BundleWriter.Entry]()
        var bytes = 0
        for place in refused {
            let content = entries[place]["resource"].map { Array($0.rawBytes) } ?? []
            guard let head = head(of: entries[place], at: place, bodyBytes: content.count) else {
                continue
            }
            do {
                // Checked beforehand: an operation that has written must not be reported as failed.
                guard answers.count < Self.operationsMax, bytes < ResponseMemoryBudget.bytesMax
                else {
                    throw NodeError(
                        .tooLarge,
                        "a batch may have \(Self.operationsMax) operations, which may return "
                            + "\(ResponseMemoryBudget.bytesMax >> 20) MiB", hint: "split the batch")
                }
                try await call.accessContext.lease?.reserve(bytes)
                answers[place] = try await answer(head, content)
                bytes += answers[place]?.resource?.count ?? 0
            } catch let error as NodeError {
                answers[place] = BundleWriter.Entry(error)
            }
        }
        return answers
    }

    /// The request that an entry stands for; `nil` for an interaction or a malformed entry.
    private func head(of entry: JSONView, at place: Int, bodyBytes: Int) -> HTTPRequest? {
        guard let request = entry["request"], let url = request["url"]?.string,
            let method = request["method"]?.string.flatMap({ HTTPRequest.Method($0) })
        else { return nil }
        let below = call.serverBase?.relative(url) ?? String(url.trimmingPrefix("/"))
        let target = RequestTarget(below)
        let last = target.path.split(separator: "/").last ?? ""
        guard
            target.path == "metadata" || last == "_search" || last.hasPrefix("$")
                || last.hasPrefix("%24")
        else { return nil }
        var head = call.head
        // Unlike a request line, an entry's url may have blanks and any other character.
        let escaped = below.unicodeScalars.map {
            (0x21...0x7e).contains($0.value) ? String($0) : SearchLinks.encoded(String($0))
        }
        head.method = method
        head.path = "/fhir/" + escaped.joined()
        for name in [HTTPField.Name.accept, .cairnStamp, .expect, .prefer, .transferEncoding] {
            head.headerFields[name] = nil
        }
        head.headerFields[.contentLength] = String(bodyBytes)
        head.headerFields[.ifMatch] = request["ifMatch"]?.string
        head.headerFields[.idempotencyKey] = call.header(.idempotencyKey).map {
            Digest.sha256(Array("\(place) \($0)".utf8)).description
        }
        return head
    }

    private func answer(_ head: HTTPRequest, _ content: [UInt8]) async throws -> BundleWriter.Entry
    {
        let target = head.path ?? ""
        guard target.utf8.count <= GatewayLimits.targetBytesMax else {
            throw NodeError(.badRequest, "the entry's url is too long")
        }
        let match = handlers.routes.match(head.method, path: RequestTarget(target).path)
        if case .otherMethod = match {
            throw NodeError(.methodNotAllowed, "this method is not allowed for this path")
        }
        guard case .found(let route, let arguments) = match, !route.pattern.hasSuffix("}") else {
            throw RequestTarget(target).notFound
        }
        // Exports and Subscriptions belong to the node that received the request, whereas a replica
        // passes a batch to its primary.
        guard !route.pattern.hasSuffix("/$export"), !route.pattern.hasPrefix("/fhir/Subscription")
        else {
            throw NodeError(
                .unprocessable, "exports and Subscriptions are not supported in a bundle",
                hint: "send this as a separate request")
        }
        let (response, resource) = try await handlers.answer(
            head, body: content, to: route, arguments, inside: call)
        await call.accessContext.waitForStep(since: call.body.arrived)
        let status = response.status
        let json = resource.isEmpty ? nil : resource
        return BundleWriter.Entry(
            resource: status.kind == .successful ? json : nil,
            response: .init(
                status: "\(status.code) \(status.reasonPhrase)",
                location: response.headerFields[.location], etag: response.headerFields[.eTag],
                outcome: status.kind == .successful ? nil : json))
    }
}

extension BundleWriter.Entry {
    /// The response to an entry that failed.
    init(_ error: NodeError) {
        let status = ProblemTable.status(error.code)
        self.init(
            response: .init(
                status: "\(status.code) \(status.reasonPhrase)",
                outcome: OperationOutcome.json(ProblemTable.issues(error))))
    }
}
