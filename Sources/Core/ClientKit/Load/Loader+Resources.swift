import FHIR
import LedgerCore

extension Loader {
    /// Limits retries after conflicts with concurrent writers.
    static let attemptsMax = 3

    static let contended = ClientError.refused(
        status: 409,
        .init(
            code: "conflict", message: "other writers keep changing this resource",
            hint: "try again"))

    /// Sends one resource: PUT under its id, else POST.
    ///
    /// - Parameters:
    ///   - file: the hash of the whole file, for the idempotency key of a POST.
    ///   - source: the resource in its parsed file, where `content` is only a part of that.
    ///   - migrates: `false` sends it as it is.
    func send(
        resource content: [UInt8], place: LoadPlace, file: Digest, source: JSONView? = nil,
        migrates: Bool = true, into result: inout LoadResult
    ) async throws {
        let root: JSONView
        do {
            root = try JSONDocument(parsing: content).root
        } catch {
            let cause = error.description(linesAbove: place.linesAbove)
            return result.fail(place, code: "json", cause)
        }
        guard let type = root["resourceType"]?.string, !type.isEmpty else {
            let hint = place.part == .whole ? "; --as-document stores the file as it is" : ""
            return result.fail(
                place, code: "structure", "not a FHIR resource: resourceType is missing\(hint)")
        }
        guard !Loader.isRequest(root, at: place) else {
            return try await send(bundle: content, place: place, into: &result)
        }
        do {
            let migrated = migrates ? try await migrated(root) : nil
            let effect: LoadEffect
            if let target = Loader.target(of: root) {
                effect = try await put(target, migrated?.resource ?? root, place)
            } else {
                let response = try await write(
                    .post, "/fhir/\(RequestTarget.segment(type))",
                    migrated?.content(loadedAs: 1, from: options.sourceBases)
                        ?? Array(root.rawBytes),
                    key: "\(file)-\(place.number)")
                effect = LoadEffect(creation: response)
            }
            result.count(effect, type)
            result.warnings += migrated?.warnings ?? []
        } catch let error as ClientError {
            result.fail(place, error, source: source ?? root)
        } catch let error as JSONError {
            result.fail(place, code: "json", error.description)
        }
    }

    /// Where a resource with an id is PUT; `nil` where it has none.
    static func target(of resource: JSONView) -> String? {
        guard let type = resource["resourceType"]?.string, !type.isEmpty,
            let id = resource["id"]?.string, !id.isEmpty
        else { return nil }
        return target(type: type, id: id)
    }

    static func target(type: String, id: String) -> String {
        "/fhir/\(RequestTarget.segment(type))/\(RequestTarget.segment(id))"
    }

    /// Sends one write, which succeeds only after the version that it `follows`.
    func write(
        _ method: ClientRequest.Method, _ target: String, _ body: [UInt8], key: String? = nil,
        follows: StampedRequest.Follows? = nil
    ) async throws -> ClientResponse {
        var request = ClientRequest(
            method, target, headers: headers(key: key),
            body: .bytes(body, digest: Digest.sha256(body)))
        if let stamp = try stamps?.write(body[...], follows: follows) {
            request.headers.append(("Cairn-Stamp", stamp.header))
        } else if method == .put {
            return try await send(unsigned: request, follows: follows)
        }
        return try await client.send(request)
    }

    /// Keeps an update without a signature from overwriting a version that it has not seen.
    private func send(unsigned request: ClientRequest, follows: StampedRequest.Follows?)
        async throws -> ClientResponse
    {
        let parts = request.target.split(separator: "/").map(String.init)
        if let newest = try newestVersion?(parts[1], parts[2]), newest != follows {
            throw ClientError.follows(
                record: newest.record, version: newest.version,
                .init(code: "conflict", message: "the resource has another version", hint: ""))
        }
        var request = request
        if let follows { request.headers.append(("If-Match", "W/\"\(follows.version)\"")) }
        let response = try await client.send(request)
        guard follows == nil, response.status != 201 else { return response }
        let message = "replaced what another writer created at the same moment; see its history"
        throw ClientError.refused(status: 409, .init(code: "conflict", message: message, hint: ""))
    }

    /// Stores a resource under its id, unless the server already has identical content.
    ///
    /// The first request is signed as a create. If the resource exists or existed, the node refuses
    /// and names the current version; only then is it read and compared. An idempotency key would
    /// replay the old response even after a later change or deletion.
    private func put(
        _ target: String, _ resource: JSONView, _ place: LoadPlace
    ) async throws -> LoadEffect {
        let body = Array(resource.rawBytes)
        var follows: StampedRequest.Follows?
        for _ in 0..<Loader.attemptsMax {
            do {
                let response = try await write(.put, target, body, follows: follows)
                return response.status == 201 ? .created : .updated
            } catch let error as ClientError {
                guard case .follows(let record, let version, _) = error else { throw error }
                if try await serverHolds(resource, at: target) { return .existing }
                if survey.isSuperseded(target, at: place) { return .existing }
                follows = StampedRequest.Follows(record: record, version: version)
            }
        }
        throw Loader.contended
    }

    /// Whether the newest version at `target` equals this resource. False if it was deleted, or is
    /// a file too large for JSON.
    private func serverHolds(_ resource: JSONView, at target: String) async throws -> Bool {
        let held: ClientResponse
        do {
            held = try await client.send(
                ClientRequest(.get, target, headers: [("Accept", Loader.fhirJSON)]))
        } catch let error as ClientError {
            switch error {
            case .notFound, .refused(406, _): return false
            default: throw error
            }
        }
        return try await isEqual(resource, held: try JSONDocument(parsing: held.body).root)
    }

    /// Whether storing a resource would give what the node holds.
    func isEqual(_ resource: JSONView, held: JSONView) async throws -> Bool {
        let comparison = HeldComparison(sent: resource, held: held)
        guard comparison.isEqual else { return false }
        for reference in comparison.conditional where try await !leads(reference) { return false }
        return true
    }

    /// Whether a conditional reference still resolves to the stored reference.
    private func leads(_ reference: HeldComparison.Conditional) async throws -> Bool {
        let answer = try await client.send(
            ClientRequest(
                .get, RequestTarget.encoded("/fhir/\(reference.query)"),
                headers: [("Accept", Loader.fhirJSON)]))
        let entries = try JSONDocument(parsing: answer.body).root.items("entry")
            .filter { $0["search"]?["mode"]?.isString("outcome") != true }
        guard entries.count == 1, let found = entries[0]["resource"],
            let type = found["resourceType"]?.string, let id = found["id"]?.string
        else { return false }
        return reference.held == "\(type)/\(id)"
    }
}
