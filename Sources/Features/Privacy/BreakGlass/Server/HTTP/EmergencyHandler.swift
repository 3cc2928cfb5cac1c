import CairnKit

/// A break-glass request: the patient, the reason, and the only member to ask, if not all.
struct EmergencyQuestion: Sendable {
    let wanted: WireWantedPatient
    let reason: String
    let custodian: Identifier?
}

/// Grants break-glass access, and lists who has used it.
struct EmergencyHandler: RouteHandler {
    let context: RouteContext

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
                    hint: "send identifier=VALUE&name=NAME&reason=CODE")
            }
            return FHIRParameters(pairs)
        }
        try form.requireOnly(["system", "identifier", "name", "birthdate", "reason", "custodian"])
        var wanted = WireWantedPatient()
        wanted.system = form.value("system") ?? ""
        wanted.value = form.value("identifier") ?? ""
        wanted.birthDate = form.value("birthdate") ?? ""
        wanted.setName(form.value("name") ?? "")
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
        let request = request(of: caller)
        return try await response(
            node.access.emergencies.breakGlass(
                question.wanted, reason: question.reason, at: question.custodian, by: request),
            to: request)
    }

    /// POST /api/v1/emergencies/{id}/patient
    func choose(_ choice: GrantedAccess.Choice) async throws -> GrantedAccess {
        let record = choice.record.flatMap { Identifier(hex: $0) }
        guard let id = Digest(hex: call.argument(0)), record != nil || choice.record == nil else {
            throw NodeError(
                .badRequest, "the id of the emergency or of the record is not valid",
                hint: "copy both from the answer to the break-glass request")
        }
        return try await response(
            node.access.emergencies.resume(id, choosing: record, by: caller),
            to: request(of: caller))
    }

    private func request(of caller: Caller) -> AccessRequest {
        // An invalid workstation name must not block emergency access.
        AccessRequest(
            caller, purpose: .etreat,
            workstation: (try? call.workstation()) ?? call.accessContext.address)
    }

    private func response(_ outcome: EmergencyOutcome, to request: AccessRequest) async throws
        -> GrantedAccess
    {
        // Audit the lookup too: it reveals whether or not somebody is a patient here.
        let subjects = outcome.opened.isEmpty ? [nil] : outcome.opened.map(\.subject)
        let notes = subjects.map { subject in
            var note = AccessNote(.listing, of: subject, nil)
            note.step = .emergency
            note.source = outcome.id
            return note
        }
        try await node.access.log.keep(
            request, notes + outcome.undecided.map { AccessNote(.listing, of: $0.subject, nil) })
        var granted = GrantedAccess(
            id: "\(outcome.id)", patients: outcome.patients, provisional: outcome.isProvisional)
        granted.matches = try await matches(outcome)
        let links = services.all((any PatientLinkSource).self)
        if let first = outcome.opened.first?.record, outcome.opened.count == granted.matches.count {
            let linked = try links.flatMap { try $0.linked(to: first) }.map(\.record)
            granted.isOnePerson = Set(outcome.opened.map(\.record)).isSubset(of: linked + [first])
        }
        granted.unanswered = try outcome.unanswered.map(name).sorted()
        granted.notAsked = try links.flatMap { try $0.careMembers() }
            .filter { !outcome.asked.contains($0) }.map(name).sorted()
        let sets = try outcome.opened.compactMap { try records.emergencyNote(ofPatient: $0.fhirId) }
        if let note = sets.first {
            let manifest = note.manifest.map {
                GrantedAccess.ManifestLine(
                    type: $0.type, count: UInt64($0.count), newestMs: $0.newestMs)
            }
            granted.emergencySet = .init(asOfMs: note.asOfMs, manifest: manifest)
        }
        let problems = try outcome.problems.map { "\(try name($0.key)): \($0.value)" }.sorted()
        granted.problem = problems.isEmpty ? nil : problems.joined(separator: "; ")
        return granted
    }

    private func matches(_ outcome: EmergencyOutcome) async throws -> [GrantedAccess.Match] {
        let rows = outcome.opened + outcome.undecided
        let patients = outcome.patients
        let here = try zip(rows, await node.access.emergencies.candidates(rows)).enumerated()
            .map { place, match in
                GrantedAccess.Match(
                    record: match.1.record,
                    member: try name(node.access.emergencies.keeper(of: match.0)),
                    description: match.1.description,
                    patient: place < patients.count ? patients[place] : nil)
            }
        return try here
            + outcome.offered.map { member, candidate in
                GrantedAccess.Match(
                    record: candidate.record, member: try name(member),
                    description: String(
                        candidate.description.prefix(EmergencyCandidate.descriptionMax)))
            }
    }

    private func name(_ member: Identifier) throws -> String {
        try node.engine.state.member(member)?.description_p.name ?? "\(member)"
    }

    /// Lists this member's events and other members' that concern its records, newest first, with
    /// the counts for the whole network.
    func list() throws -> EmergencyList {
        let service = node.access.emergencies
        let now = clock()
        let listed = try service.accesses().map { id, entry in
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
