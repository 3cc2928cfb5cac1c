import CairnKit

/// A break-glass request: the patient, the reason, and any other member to ask for records.
struct EmergencyQuestion: Sendable {
    let wanted: WireWantedPatient
    let reason: String
    let custodian: Identifier?
}

/// Grants break-glass access, and lists who has used it.
struct EmergencyHandler: RouteHandler {
    let context: RouteContext

    /// Most events in one response.
    private static let shownMax = 1_000

    /// POST /api/v1/emergencies
    func breakGlass() async throws -> Response {
        try requireNoQuery()
        return try await .json(encoding: grant(emergencyQuestion(), to: caller), status: .created)
    }

    /// Reads the request from the body, not the query, because URLs are logged.
    func emergencyQuestion() async throws -> EmergencyQuestion {
        let form = try await call.body.collect(limitBytes: GatewayLimits.formBodyBytesMax) { form in
            guard let form = String(validating: form, as: UTF8.self),
                let pairs = try? QueryString.pairs(form)
            else {
                throw NodeError(
                    .badRequest, "the body is not a valid form",
                    hint: "send identifier=VALUE&reason=CODE")
            }
            return FHIRParameters(pairs)
        }
        try form.requireOnly(["system", "identifier", "birthdate", "reason", "custodian"])
        var wanted = WireWantedPatient()
        wanted.system = form.value("system") ?? ""
        wanted.value = form.value("identifier") ?? ""
        wanted.birthDate = form.value("birthdate") ?? ""
        let custodian = try form.value("custodian").map {
            guard let id = Identifier(hex: $0) else {
                throw NodeError(
                    .badRequest, "the custodian is not a valid member id",
                    hint: "omit it, or copy the id from the network page")
            }
            return id
        }
        let reason = form.value("reason") ?? ""
        try BreakGlassService.require(wanted, reason: reason)
        return EmergencyQuestion(wanted: wanted, reason: reason, custodian: custodian)
    }

    /// Opens the records for a caller who has confirmed the request, and returns the response.
    func grant(_ question: EmergencyQuestion, to caller: Caller) async throws -> GrantedAccess {
        // An invalid workstation name must not block emergency access.
        let request = AccessRequest(
            caller, purpose: .etreat,
            workstation: (try? call.workstation()) ?? call.accessContext.address)
        let opened = try await node.access.emergencies.breakGlass(
            question.wanted, reason: question.reason, at: question.custodian, by: request)
        // Audit the lookup too: it reveals whether or not somebody is a patient here.
        let ids = opened.patients.map { String($0.dropFirst("Patient/".count)) }
        let subjects: [Identifier?] =
            ids.isEmpty
            ? [nil]
            : try ids.map { try records.index.found(type: "Patient", fhirID: $0)?.data.subject }
        try await node.access.log.keep(
            request,
            subjects.map { subject in
                var note = AccessNote(.listing, of: subject, nil)
                note.step = .emergency
                note.source = opened.id
                return note
            })
        var granted = GrantedAccess(
            id: "\(opened.id)", patients: opened.patients, provisional: opened.isProvisional)
        if let note = try ids.compactMap({ try records.emergencyNote(ofPatient: $0) }).first {
            let manifest = note.manifest.map {
                GrantedAccess.ManifestLine(
                    type: $0.type, count: UInt64($0.count), newestMs: $0.newestMs)
            }
            granted.emergencySet = .init(asOfMs: note.asOfMs, manifest: manifest)
        } else {
            granted.problem = node.access.emergencies.problem(of: opened.id)
        }
        return granted
    }

    /// Lists this member's events and other members' that asked it for records, newest first, with
    /// the counts for the whole network.
    func list() throws -> EmergencyList {
        let service = node.access.emergencies
        let now = clock()
        let member = node.identity.member.bytes.field
        let own = try node.engine.state.emergencies().lazy
            .filter { [$0.entry.member, $0.entry.event.custodian].contains(member) }
        let listed = try Array(own.prefix(Self.shownMax)).map { id, entry in
            let event = entry.event
            let isReviewed = !entry.reviewer.isEmpty
            return EmergencyList.Emergency(
                id: "\(id)", person: Hex.encode(entry.person), member: Hex.encode(entry.member),
                reason: event.reason, review: entry.standing(atMs: now), atMs: event.atMs,
                confirmedBy: try service.confirmation(of: id)?.rawValue,
                custodian: event.custodian.isEmpty ? nil : Hex.encode(event.custodian),
                reviewer: isReviewed ? Hex.encode(entry.reviewer) : nil,
                reviewedMs: isReviewed ? entry.reviewedMs : nil)
        }
        let counts = try service.statistics(
            sinceMs: now - min(now, BreakGlassFeature.emergenciesMs))
        return EmergencyList(
            emergencies: listed,
            lastYear: counts.map {
                .init(reason: $0.reason, count: $0.count, unreviewed: $0.unreviewed)
            })
    }
}
