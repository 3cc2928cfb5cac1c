import CairnKit

struct ViewHandler: RouteHandler {
    let context: RouteContext

    /// `ViewDefinition/$run`. The table is made whole before it is sent, so that every read is
    /// audited first and a failure cannot pass for the table's end.
    func runView() async throws -> Response {
        if call.endpoint.method != .post { try call.body.requireNone() }
        if call.body.isAnnounced { try ContentNegotiation.requireJSONBody(call) }
        return try await call.body.collect(limitBytes: GatewayLimits.jsonBodyBytesMax) { body in
            let request = try RunRequest(call, body: body)
            let reader = try reader
            var run = ViewRun(request, nowMs: Int64(clamping: clock()))
            var headers = HTTPFields()
            if request.resources.isEmpty {
                try await run.addRecords(reader)
                if !reader.scopeWarnings([request.view.resourceType]).isEmpty,
                    let name = HTTPField.Name("Warning")
                {
                    headers[name] = #"199 - "records outside the token's scopes are withheld""#
                } else if reader.withheldCopies != nil, let name = HTTPField.Name("Warning") {
                    headers[name] = #"199 - "some copies of other members' records are omitted""#
                }
            } else {
                try run.addSentResources()
            }
            let table = run.writer.finish()
            try await reader.room?.make?(table.count)
            return Response.bytes(
                table, mediaType: request.format.mediaType + "; charset=utf-8", headers: headers)
        }
    }
}

/// The table of one request.
private struct ViewRun {
    /// Steps bound the work for one resource, and this the work for all of them.
    private static let secondsMax = 120

    private let request: RunRequest
    private let deadline = ContinuousClock.now + .seconds(secondsMax)
    private var options: FHIRPathOptions
    var writer: TableWriter

    init(_ request: RunRequest, nowMs: Int64) {
        self.request = request
        options = FHIRPathOptions(nowMs: nowMs)
        options.allowsRegularExpressions = false
        writer = TableWriter(
            columns: request.view.columns, format: request.format, hasHeader: request.hasHeader)
    }

    private var isFull: Bool { writer.rowCount >= request.limit }

    /// The records that a search by the caller would find, each audited as it is opened.
    mutating func addRecords(_ reader: RecordReader) async throws {
        let sinceMs = request.sinceMs ?? .min
        let found = try await records(reader).filter { $0.row.lastUpdatedMs > sinceMs }
        guard !isFull else { return }
        try await reader.scan(found) { stored in
            try add(try JSONDocument(parsing: try ResourceResponse.json(stored)).root, ViewKeys())
            return !isFull
        }
    }

    private func records(_ reader: RecordReader) async throws -> [FoundRecord] {
        let type = request.view.resourceType
        try reader.requireScope(.search, type)
        guard !request.patients.isEmpty else {
            let search = try reader.records.index.parsing {
                try SearchQuery(type: type, parameters: [], known: $0)
            }
            return try await reader.list(matching: search)
        }
        var found: [FoundRecord] = []
        for id in request.patients.sorted() {
            let patient: StoredVersion
            do {
                patient = try await reader.read(type: "Patient", id: id)
            } catch let error as NodeError where [.notFound, .gone].contains(error.code) {
                let text = "Patient/\(id) is not found"
                throw NodeError(.badRequest, text, issues: [Issue(.notFound, at: "patient", text)])
            }
            found += try reader.list(type, of: reader.combined(patient.row.record))
            found += try reader.list([type], inCompartmentOf: id)
        }
        var seen: Set<Identifier> = []
        return found.filter { seen.insert($0.row.record).inserted }
    }

    mutating func addSentResources() throws {
        let request = request
        for document in request.resources {
            try request.view.forEachResource(in: document) { resource, keys in
                if !isFull, isSelected(resource, keys) { try add(resource, keys) }
            }
        }
    }

    /// `_since` and `patient` for a resource that was sent. One without `lastUpdated` counts as
    /// new.
    private func isSelected(_ resource: JSONView, _ keys: ViewKeys) -> Bool {
        if let sinceMs = request.sinceMs,
            let updated = resource["meta"]?["lastUpdated"]?.string.flatMap(FHIRTime.range),
            updated.lowMs <= sinceMs
        {
            return false
        }
        guard !request.patients.isEmpty else { return true }
        if PatientCompartment.isPatient(resource) {
            return resource["id"]?.string.map(request.patients.contains) ?? false
        }
        return PatientCompartment.references(of: resource).compactMap(keys.target).contains {
            $0.type == "Patient" && request.patients.contains($0.key)
        }
    }

    private mutating func add(_ resource: JSONView, _ keys: ViewKeys) throws {
        try Task.checkCancellation()
        guard ContinuousClock.now < deadline else {
            throw Self.tooCostly("the view takes more than \(Self.secondsMax) seconds")
        }
        let rows: [[ViewCell]]
        do { rows = try request.view.rows(of: resource, keys: keys, options: options) } catch {
            let text = "the view fails on \(resource.resourceName): \(error)"
            throw NodeError(
                .unprocessable, text,
                issues: [Issue(.processing, at: "viewResource." + error.element, text)])
        }
        for row in rows.prefix(request.limit - writer.rowCount) {
            do { try writer.append(row) } catch { throw Self.tooCostly(error.message) }
        }
    }

    private static func tooCostly(_ cause: String) -> NodeError {
        let text = cause + "; use patient, _since or _limit, or `cairn view run` on an $export"
        return NodeError(.unprocessable, text, issues: [Issue(.tooCostly, text)])
    }
}
