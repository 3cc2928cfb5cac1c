import CairnKit
import Directory

/// Who read a patient's records: for the patient, and for those who look after it. Each of these
/// answers is a read itself, and leaves its receipt before it goes out.
struct AccessLogHandler: RouteHandler {
    let context: RouteContext

    private static let countUsual = 50
    private static let countMax = 500

    /// GET /fhir/AuditEvent
    func accessEvents() async throws -> Response {
        try call.body.requireNone()
        return try await accessEvents(query: call.query ?? "")
    }

    /// POST /fhir/AuditEvent/_search
    func accessEventsForm() async throws -> Response {
        try await handlers.searchForm(call) { try await accessEvents(query: $0) }
    }

    /// With `patient=`, what this node keeps. To whoever may not see that, and without a patient,
    /// what clients stored.
    func accessEvents(query: String) async throws -> Response {
        var call = call
        call.query = query
        let caller = try caller
        let parameters = FHIRParameters(SearchQuery.withoutEmpty(try call.fhirParameters().rest))
        let patient = parameters.value("patient").map { text in
            text.utf8.starts(with: "Patient/".utf8) ? String(text.dropFirst(8)) : text
        }
        guard let patient, try sees(readsOf: patient) else {
            let home = node.identity.member
            let search = Permissions.decide(
                .roles(Permissions.readers), caller, subject: nil, home: home)
            // `cairn access-log` must not take what clients stored for the log.
            let wantsLog = call.head.headerFields.contains {
                $0.name.canonicalName == "prefer" && $0.value == "access-log"
            }
            guard search == .permitted, !wantsLog else {
                throw patient == nil
                    ? NodeError(
                        .badRequest, "the patient parameter is required", hint: "add patient=ID")
                    : NodeError(
                        .forbidden, "your roles do not allow this",
                        hint: "a patient sees their own; others need the role auditor or "
                            + "privacy officer")
            }
            call.arguments = ["AuditEvent"]
            return try await handlers.search(call, query: query)
        }
        try parameters.requireOnly(["patient", "date", "_count", "_cursor"])
        let times = try times(parameters)
        let count = try number("_count", parameters).map { min($0, UInt64(Self.countMax)) }
        let before = try number("_cursor", parameters)
        let trace = try await trace(of: patient, .listing)
        let newest = count.map { Int($0) } ?? Self.countUsual
        let page: AccessLog.Page
        if times.criteria.isEmpty {
            page = try await trace.events(newest: newest, before: before)
        } else {
            // One that shows later would tell by the link to the next page when it was.
            page = try await trace.events(newest: newest, before: before) {
                try times.finds(dateMs: $0.atMs) && !trace.withholds($0)
            }
        }
        let links = SearchLinks(base: "\(call.fhirBase)/AuditEvent", query: query)
        var bundle = BundleWriter(
            .searchset, total: times.criteria.isEmpty ? Int(clamping: page.total) : nil,
            selfLink: links.own, nextLink: page.nextBefore.map { links.next("\($0)") },
            capacityBytes: 64 << 10)
        // An AuditEvent scope does not cover the resources that names come from.
        let showsNames = trace.readers == .name && caller.scope == nil
        let people = showsNames ? page.receipts.compactMap { Identifier($0.person) } : []
        let names = try await names(of: people)
        for receipt in page.receipts {
            // It counts, and shows later.
            if try trace.withholds(receipt) { continue }
            let event = AuditEvent(
                receipt: receipt, patient: patient, node: node.identity.node,
                address: call.origin,
                member: try trace.place(of: receipt),
                showsPerson: trace.readers == .name,
                personName: try Identifier(receipt.person).flatMap { names[$0] }
                    ?? trace.foreignName(of: receipt),
                unit: try trace.unit(of: receipt),
                references: try references(receipt))
            bundle.append(BundleWriter.Entry(resource: event.resource.bytes, searchMode: .match))
        }
        return Response.json(bundle.finish(), isFHIR: true)
    }

    /// The times of which somebody wants to know.
    private func times(_ parameters: FHIRParameters) throws -> SearchQuery {
        do throws(SearchError) {
            return try SearchQuery(
                type: "AuditEvent", parameters: parameters.rest.filter { $0.name == "date" })
        } catch {
            throw NodeError(.badRequest, error.diagnostics, issues: [error.issue])
        }
    }

    /// GET /patients/{id}/access/list: all of it, with the proof that nothing is left out.
    func accessList() async throws -> Response {
        try requireNoQuery()
        let trace = try await trace(of: try call.resourceID(0), .export)
        let count = try node.access.log.receipts(of: trace.subject, newest: 0).total
        try await call.accessContext.lease?.reserve(Int(count) * GatewayLimits.listedReadBytes)
        return Response.bytes(
            try await node.accessList(
                of: trace.subject, isTheirs: trace.isOwn, showsReaders: trace.readers == .name),
            mediaType: Response.octets)
    }

    /// The names of readers, from a local Practitioner or another member's directory. Only the
    /// caller's own name can come from a Patient.
    func names(of people: [Identifier]) async throws -> [Identifier: String] {
        var names: [Identifier: String] = [:]
        for person in Set(people) {
            let local = await name(of: person, isOwn: person == call.caller?.person)
            names[person] = try local ?? node.access.listings.name(of: person)
        }
        return names
    }

    /// Keeps a receipt of a look at receipts.
    func trace(of patient: String, _ kind: AccessNote.Kind) async throws -> AccessTrace {
        try await AccessTrace(reader.request, of: patient, kind, node)
    }

    /// Whether it is somebody who sees who read. An application does as far as its scopes reach.
    private func sees(readsOf patient: String) throws -> Bool {
        let caller = try caller
        guard caller.member == node.identity.member else { return false }
        let isTracer = caller.roles.contains(where: Permissions.tracers.contains)
        if isTracer, caller.scope == nil { return true }
        // Who is nobody's patient here gets the same answer as another one.
        guard let subject = try records.index.found(type: "Patient", fhirID: patient)?.data.subject
        else { return false }
        let request = try reader.request
        guard isTracer || request.own.contains(subject) else { return false }
        return try caller.scope?.allows(
            "AuditEvent", .search, isPatients: subject == request.only) ?? true
    }

    private func number(_ name: String, _ parameters: FHIRParameters) throws -> UInt64? {
        try parameters.value(name).map { text in
            guard let number = UInt64(text), number > 0 else {
                throw NodeError(.badRequest, "\(name) must be a whole number above 0")
            }
            return number
        }
    }

    /// The records of a receipt that are still here, as `Type/id`.
    private func references(_ receipt: WireAccessReceipt) throws -> [String] {
        try receipt.records.compactMap { record in
            try Identifier(record).flatMap { try node.reference(of: $0) }
        }
    }
}
