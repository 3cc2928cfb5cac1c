import CairnKit
import FoundationEssentials
import Portal

/// Handles travel pass requests at the patient's home member.
struct PassHandler: RouteHandler {
    let context: RouteContext

    private var service: PassService { services[PassService.self] }
    private static let unknown = NodeError(.notFound, "you have no travel pass with this id")
    private static let empty = NodeError(
        .conflict, "this pass would show nothing",
        hint: "you must be the patient or their guardian, and no objection or "
            + "sensitivity label may hide the patient's personal details")

    func issue(_ terms: PassTerms) async throws -> PassReport {
        guard call.argument(0) == "\(terms.id)" else {
            throw NodeError(.unprocessable, "the id in the path is not the digest of these terms")
        }
        guard 1...TravelPass.daysMax ~= terms.days else {
            throw NodeError(.unprocessable, "a travel pass lasts 1 to \(TravelPass.daysMax) days")
        }
        guard let classes = Choice<Sensitivity>(codes: Set(terms.sensitivity).sorted()) else {
            throw NodeError(
                .unprocessable, "unknown sensitivity class",
                hint: Choice<Sensitivity>.all.codes.joined(separator: ", "))
        }
        let named = try ForeignMember.all(records.state).filter { $0.name == terms.provider }
        guard named.count == 1, let provider = named.first else {
            throw NodeError(
                .notFound, "no single provider abroad has this name",
                hint: "`cairn abroad list` shows them")
        }
        let caller = try caller
        try node.access.requireRoom(forQuestionOf: caller)
        guard !service.isRestored else {
            throw NodeError(.unavailable, "this node was just restored", hint: "try again")
        }
        let account = try Accounts(node: node).all(of: caller).first { account in
            terms.patient.map { $0 == account.row.fhirID } ?? !account.isWard
        }
        guard let account else { throw Self.empty }
        let code = TravelCode.random(node.engine.network, node.identity.member)
        let pass = TravelPass(
            scope: PassScope(
                id: terms.id, visitor: Identifier(hashing: code), evidence: caller.evidence,
                provider: provider, classes: classes.bits,
                untilMs: clock() + Duration.days(terms.days).ms),
            patient: account.row.record, signer: caller.person, code: code,
            holders: Set(try await holders(of: account).map(\.member)),
            keys: try node.people.person(caller.person)?.keys.map(\.id))
        guard try await service.grant(pass) != nil else { throw Self.empty }
        try await node.access.note(.travel, by: caller.person, for: account.subject)
        try await service.passes.update("\(pass.id)") {
            guard $0 == nil, try service.copies.read(pass.id) == nil else {
                throw NodeError(.conflict, "this pass exists already")
            }
            return pass
        }
        return try report(pass)
    }

    /// The members with records that an account lacks.
    func holders(of account: Account) async throws -> [MissingMember] {
        try await reader.missing.members(asking: account.row.record).filter { $0.patient != nil }
    }

    /// The newest first.
    func own() async throws -> [TravelPass] {
        var passes: [TravelPass] = []
        for subject in try reader.request.own.sorted() {
            passes += try await service.passes(of: subject, for: caller)
        }
        return passes.reversed()
    }

    /// `nil` if nothing was sent.
    private func report(ofCopies id: Identifier) throws -> PassReport? {
        if let copy = try service.copies.read(id)?.last {
            return PassReport(
                id: id, provider: copy.provider.name, copy: copy.isRecalled ? "recalled" : "held")
        }
        return try service.receipts.read(id)?.last.map {
            PassReport(id: id, provider: $0.provider.name, copy: "erased")
        }
    }

    func report(_ pass: TravelPass) throws -> PassReport {
        var report =
            try report(ofCopies: pass.id)
            ?? PassReport(id: pass.id, provider: pass.scope.provider.name, copy: "none")
        // A pass that an objection blocks works again once the objection ends, so it can still be
        // withdrawn.
        if pass.isInForce(atMs: clock()), try !service.hasRevokedKey(pass) {
            report.code = pass.code
            report.untilMs = pass.scope.untilMs
            report.identified = pass.identification(atMs: clock())
        }
        return report
    }

    func list() async throws -> PassList {
        var passes = try await own().map { try report($0) }
        if try caller.holds(.privacyOfficer) {
            passes += try Set(service.copies.names() + service.receipts.names())
                .subtracting(passes.map(\.id)).sorted().compactMap { try report(ofCopies: $0) }
        }
        return PassList(passes: passes, providers: try ForeignMember.all(records.state).map(\.name))
    }

    func identify(_ id: String) async throws -> PassReport {
        let caller = try caller
        guard var pass = try await own().first(where: { "\($0.id)" == id }),
            let subject = try records.index.subject(of: pass.patient),
            let capacity = try await records.authority.speaker(caller.person, for: subject)?
                .capacity
        else { throw Self.unknown }
        guard pass.isInForce(atMs: clock()) else {
            throw NodeError(.conflict, "this travel pass has ended", hint: "make a new one")
        }
        try node.access.requireRoom(forQuestionOf: caller)
        let made = Identification(atMs: Int64(clamping: clock()), isGuardian: capacity != .patient)
        try await service.change(pass.id) { $0.identified = made }
        pass.identified = made
        return try report(pass)
    }

    /// Withdraws a pass. A privacy officer can do this for a patient who has lost their wallet.
    func withdraw(_ id: String) async throws -> PassReport {
        let found =
            try caller.holds(.privacyOfficer)
            ? try await service.passes.get(id)?.value : try await own().first { "\($0.id)" == id }
        guard var pass = found else { throw Self.unknown }
        if !pass.isWithdrawn { try await service.change(pass.id) { $0.isWithdrawn = true } }
        pass.isWithdrawn = true
        for copy in try service.copies.read(pass.id) ?? [] {
            try service.markRecalled(copy.record, of: pass.id)
        }
        service.queue.add(pass.id)
        return try report(pass)
    }

    func receipt() async throws -> CopyReceipts {
        guard let pass = try await list().passes.first(where: { "\($0.id)" == call.argument(0) })
        else { throw Self.unknown }
        // An earlier copy's receipt must not be taken for that of one that is being recalled.
        guard pass.copy != "recalled", let receipts = try service.receipts.read(pass.id) else {
            throw NodeError(.conflict, "there is no receipt: the copy's status is \(pass.copy)")
        }
        return CopyReceipts(
            certificates: receipts.reversed().map {
                EvidenceFile(base64: $0.certificate.base64EncodedString())
            })
    }

    /// The notes that the caller may read, the newest first.
    func notes(of patient: VersionRow) async throws -> [(note: VisitNote, atMs: Int64)] {
        let reader = try reader
        let subjects = try reader.combined(patient.record).subjects
        guard !subjects.isEmpty else { return [] }
        var notes: [(note: VisitNote, atMs: Int64)] = []
        for row in try VisitNote.all([.subject(anyOf: subjects)], reader).map(\.row) {
            let stored = try await reader.read(type: row.type, id: row.fhirID)
            notes.append((VisitNote(resource: try stored.parsed()), row.lastUpdatedMs))
        }
        return notes.sorted { $0.atMs > $1.atMs }
    }
}
