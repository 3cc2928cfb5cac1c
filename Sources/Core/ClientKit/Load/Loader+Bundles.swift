import FHIR
import LedgerCore

extension Loader {
    static let fhirJSON = "application/fhir+json"

    /// Sends a batch or transaction as it is.
    func send(file: LoadPlan.File) async throws -> LoadResult {
        var result = LoadResult()
        result.sizeBytes = file.sizeBytes
        let place = LoadPlace(file.path)
        let bytes: [UInt8]
        do throws(ClientError) { bytes = try file.json() } catch {
            result.fail(place, error)
            return result
        }
        try await send(bundle: bytes, place: place, into: &result)
        return result
    }

    /// Whether a line of NDJSON is a batch or transaction to be run. One that a server had stored
    /// as a resource has a version.
    static func isRequest(_ resource: JSONView, at place: LoadPlace) -> Bool {
        guard case .line = place.part, resource.resourceType == "Bundle" else { return false }
        return ["batch", "transaction"].contains(resource["type"]?.string)
            && resource["meta"]?["versionId"] == nil
    }

    func send(bundle bytes: [UInt8], place: LoadPlace, into result: inout LoadResult) async throws {
        var root: JSONView?
        do {
            let digest = Digest.sha256(bytes)
            let text = ByteOrderMark.dropped(bytes)
            let parsed = try JSONDocument(parsing: text).root
            root = parsed
            try await send(try BundleReader(parsed), text, digest, place: place, into: &result)
        } catch let error as ClientError {
            result.fail(place, error, source: root)
        } catch let error as JSONError {
            result.fail(place, code: "json", error.description)
        } catch let error as Issue {
            result.fail(place, code: error.code.rawValue, error.diagnostics)
        }
    }

    private func send(
        _ bundle: BundleReader, _ bytes: [UInt8], _ digest: Digest, place: LoadPlace,
        into result: inout LoadResult
    ) async throws {
        var request = ClientRequest(
            .post, "/fhir", headers: headers(key: "\(digest)-0"),
            body: .bytes(bytes, digest: Digest.sha256(bytes)))
        let plain = request
        if let stamp = try stamps?.bundle(bundle) {
            request.headers.append(("Cairn-Stamp", stamp.header))
        }
        let response: ClientResponse
        do {
            response = try await client.send(request)
        } catch let error as ClientError {
            // An entry updates an existing record. A bundle's signature cannot name its version, so
            // resend unsigned and let the node sign.
            guard case .refused(409, _) = error.asRefusal else { throw error }
            response = try await client.send(plain)
        }
        try await count(response, of: bundle, digest, place: place, into: &result)
    }

    /// Counts the response entry by entry.
    private func count(
        _ response: ClientResponse, of bundle: BundleReader, _ digest: Digest, place: LoadPlace,
        into result: inout LoadResult
    ) async throws {
        guard let root = response.json,
            root["resourceType"]?.isString("Bundle") ?? false
        else { throw ClientError.unexpected(what: "the response is not a Bundle") }
        let answers = root["entry"].map { Array($0.elements) } ?? []
        guard answers.count == bundle.entries.count else {
            throw ClientError.unexpected(what: "the response has \(answers.count) entries")
        }
        for (entry, answer) in zip(bundle.entries, answers) {
            // A bundle on one line of a file is reported as that line.
            let here = place.part == .whole ? LoadPlace(place.path, .entry(entry.index)) : place
            guard isDue(here) else { continue }
            let status = Loader.status(answer["response"]?["status"]?.string)
            switch status {
            case 200..<400 where BundleWrites.writes(entry):
                result.count(
                    Loader.effect(entry, status, answer["response"], isReplay: response.isReplay),
                    entry.request?.interaction.type)
            case 200..<400: break
            case 409
            where entry.request?.method == .put && entry.request?.interaction.changedRecord != nil:
                // Sent on its own, the update's signature can name the version it replaces.
                try await send(
                    resource: Array(entry.resource?.rawBytes ?? []), place: here, file: digest,
                    source: entry.resource, migrates: false, into: &result)
            default:
                let body = answer["response"]?["outcome"].map { Array($0.rawBytes) } ?? []
                let error = ErrorBody.read(status: status, body)
                result.fail(
                    here, code: error.code, "\(error.message) (\(status))", status: status,
                    source: entry.resource)
                if status >= 500 { result.hasServerFailure = true }
            }
        }
        // Sent again, a deletion could remove what the load has stored since, and a line's other
        // entries would be counted twice.
        if place.part != .whole || bundle.entries.contains(where: { $0.request?.method == .delete })
        {
            result.failures += result.deferred
            result.deferred = []
        }
    }

    /// What an entry that was carried out did.
    private static func effect(
        _ entry: BundleEntry, _ status: Int, _ response: JSONView?, isReplay: Bool
    ) -> LoadEffect {
        if isReplay { return .existing }
        switch entry.request?.method {
        case .put, .patch: return status == 201 ? .created : .updated
        // Deleting a missing resource returns no ETag.
        case .delete: return response?["etag"] == nil ? .existing : .updated
        default: return status == 201 ? .created : .existing
        }
    }

    /// `201 Created` is 201.
    static func status(_ text: String?) -> Int { text.flatMap { Int($0.prefix(3)) } ?? 0 }

    /// The header fields of a write.
    ///
    /// - Parameter key: the idempotency key of a POST.
    func headers(
        key: String?, contentType: String = Loader.fhirJSON
    ) -> [(name: String, value: String)] {
        let fields = [
            (name: "Content-Type", value: contentType), (name: "Accept", value: Loader.fhirJSON),
            (name: "Prefer", value: "return=minimal"),
        ]
        return fields + (key.map { [(name: "Idempotency-Key", value: $0)] } ?? [])
    }
}

extension ClientResponse {
    /// Whether this replays the response to an earlier request with the same idempotency key.
    var isReplay: Bool { header("idempotency-replayed") == "true" }
}

extension ClientError {
    /// The error with `follows` mapped to a plain 409 refusal.
    var asRefusal: ClientError {
        if case .follows(_, _, let answer) = self { .refused(status: 409, answer) } else { self }
    }
}
