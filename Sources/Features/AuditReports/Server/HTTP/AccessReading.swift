import AccessAudit
import AccessPolicy
import ConsoleKit
import Contracts
import Directory
import FHIR
import FHIRAPI
import FHIRSearch
import FeatureKit
import HTTPKit
import Hummingbird
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport

/// Who read a patient's records: for the patient, and for those who look after it. Each of these
/// answers is a read itself, and leaves its receipt before it goes out.
extension Handlers {
    private static let countUsual = 50
    private static let countMax = 500

    /// GET /fhir/AuditEvent
    func accessEvents(_ call: Call) async throws -> Response {
        try call.body.requireNone()
        return try await accessEvents(call, query: call.query ?? "")
    }

    /// With `patient=`, what this node keeps. To whoever may not see that, and without a patient,
    /// what clients stored.
    func accessEvents(_ call: Call, query: String) async throws -> Response {
        var call = call
        call.query = query
        let caller = try call.requireCaller()
        let parameters = FHIRParameters(SearchQuery.withoutEmpty(try call.fhirParameters().rest))
        let patient = parameters.value("patient").map { text in
            text.utf8.starts(with: "Patient/".utf8) ? String(text.dropFirst(8)) : text
        }
        guard let patient, try sees(call, readsOf: patient) else {
            let home = node.identity.member
            let search = Permissions.decide(
                .roles(Permissions.readers), caller, subject: nil, home: home)
            guard search == .permitted else {
                throw patient == nil
                    ? NodeError(
                        .badRequest, "the patient parameter is required", hint: "add patient=ID")
                    : NodeError(
                        .forbidden, "your roles do not allow this",
                        hint: "a patient sees their own; others need the role auditor or "
                            + "privacy officer")
            }
            call.arguments = ["AuditEvent"]
            return try await self.search(call, query: query)
        }
        try parameters.requireOnly(["patient", "date", "_count", "_cursor"])
        let times = try times(parameters)
        let count = try number("_count", parameters).map { min($0, UInt64(Handlers.countMax)) }
        let before = try number("_cursor", parameters)
        let trace = try await trace(call, of: patient, .listing)
        let newest = count.map { Int($0) } ?? Handlers.countUsual
        let page: AccessLog.Page
        if times.criteria.isEmpty {
            page = try node.access.log.receipts(of: trace.subject, newest: newest, before: before)
        } else {
            // One that shows later would tell by the link to the next page when it was.
            page = try await node.searchReceipts(of: trace.subject, newest: newest, before: before)
            {
                try times.finds(dateMs: $0.atMs) && !isWithheld($0, trace)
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
        let names = try await names(of: people, for: call)
        for receipt in page.receipts {
            // It counts, and shows later.
            if try isWithheld(receipt, trace) { continue }
            let event = AuditEvent(
                receipt: receipt, patient: patient, node: node.identity.node,
                address: call.origin,
                member: try trace.recipient(of: receipt) ?? place(of: receipt),
                showsPerson: trace.readers == .name,
                personName: Identifier(receipt.person).flatMap { names[$0] },
                unit: try unit(of: receipt, trace),
                references: try references(receipt))
            bundle.append(BundleWriter.Entry(resource: event.json, searchMode: .match))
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
    func accessList(_ call: Call) async throws -> Response {
        try requireNoQuery(call)
        let trace = try await trace(call, of: try call.resourceID(0), .export)
        let count = try node.access.log.receipts(of: trace.subject, newest: 0).total
        try await call.sight.lease?.reserve(Int(count) * GatewayLimits.listedReadBytes)
        return Response.bytes(
            try await node.accessList(
                of: trace.subject, isTheirs: trace.isOwn, hiding: trace.unseen,
                showsReaders: trace.readers == .name),
            mediaType: Response.octets)
    }

    /// Whose receipts somebody looks at, and how much they see.
    struct Trace {
        let subject: Identifier
        /// Whether it is the patient, and nobody who looks after receipts.
        let isOwn: Bool
        /// Classes of data that a guardian does not see.
        let unseen: Choice<Sensitivity>
        let readers: Readers
        /// Of the caller's `RecipientSource`s, by record.
        var recipients: [Identifier: String] = [:]

        /// To whom the patient gave a record themselves, where only they may know that.
        func recipient(of receipt: WireAccessReceipt) -> String? {
            guard receipt.kind == AccessNote.Kind.export.rawValue else { return nil }
            return receipt.records.first.flatMap { Identifier($0) }.flatMap { recipients[$0] }
        }

        /// What is told of those who read, as the member's policy has it.
        enum Readers: String { case name, role, department }
    }

    /// Whether a read counts, and is not shown, or not yet.
    func isWithheld(_ receipt: WireAccessReceipt, _ trace: Trace) throws -> Bool {
        try trace.isOwn && node.access.withheld(receipt, hiding: trace.unseen) != nil
    }

    /// Where somebody works who read, if that is told in the place of their name and roles. Of whom
    /// the ledger does not say it, the roles are told.
    func unit(of receipt: WireAccessReceipt, _ trace: Trace) throws -> String? {
        guard trace.readers != .role else { return nil }
        if let unit = receipt.there?.unit, !unit.isEmpty { return unit }
        return trace.readers == .department ? try node.engine.state.unit(of: receipt) : nil
    }

    /// The names of readers, from a local Practitioner or another member's directory. Only the
    /// caller's own name can come from a Patient.
    func names(of people: [Identifier], for call: Call) async throws -> [Identifier: String] {
        var names: [Identifier: String] = [:]
        for person in Set(people) {
            let local = await name(of: person, isOwn: person == call.caller?.person)
            names[person] = try local ?? node.access.listings.name(of: person)
        }
        return names
    }

    /// What another member is called where somebody read copies, or that got records; `nil` for
    /// what was read here.
    func place(of receipt: WireAccessReceipt) throws -> String? {
        guard let member = Identifier(receipt.member), member != node.identity.member else {
            return nil
        }
        return try node.engine.state.member(member)?.description_p.name
    }

    /// Keeps a receipt of a look at receipts.
    func trace(
        _ call: Call, of patient: String, _ kind: AccessNote.Kind
    ) async throws -> Trace {
        try await trace(try reader(call).request, of: patient, kind)
    }

    func trace(
        _ request: AccessRequest, of patient: String, _ kind: AccessNote.Kind
    ) async throws -> Trace {
        var request = request
        let subject = try node.subject(ofPatient: patient)
        let isOwn = request.own.contains(subject)
        if !isOwn { request.purpose = .hoperat }
        var note = AccessNote(kind, of: subject, nil)
        note.step = isOwn ? .own : nil
        for source in node.services.all((any DeferredAuditSource).self) {
            try await source.enterEvents(of: subject)
        }
        try await node.access.log.keep(request, [note])
        let policy = try node.engine.state.accessPolicy(of: node.identity.member)
        let readers = isOwn ? Trace.Readers(rawValue: policy.readers) : nil
        // Names and departments can tell what somebody is treated for.
        let unseen = isOwn ? request.unseen[subject, default: .none] : .none
        var trace = Trace(
            subject: subject, isOwn: isOwn, unseen: unseen,
            readers: unseen.isEmpty ? readers ?? .name : .role)
        guard isOwn, request.caller.scope == nil else { return trace }
        for source in node.services.all((any RecipientSource).self) {
            let named = try await source.recipients(ofRecordsBy: request.caller.person)
            trace.recipients.merge(named) { first, _ in first }
        }
        return trace
    }

    /// Whether it is somebody who sees who read. An application does as far as its scopes reach.
    private func sees(_ call: Call, readsOf patient: String) throws -> Bool {
        let caller = try call.requireCaller()
        guard caller.member == node.identity.member else { return false }
        let isTracer = caller.roles.contains(where: Permissions.tracers.contains)
        if isTracer, caller.scope == nil { return true }
        // Who is nobody's patient here gets the same answer as another one.
        guard let subject = try? node.subject(ofPatient: patient) else { return false }
        let request = try reader(call).request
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

extension Handlers {
    /// POST /fhir/AuditEvent/_search
    func accessEventsForm(_ call: Call) async throws -> Response {
        try await searchForm(call) { try await accessEvents(call, query: $0) }
    }
}
