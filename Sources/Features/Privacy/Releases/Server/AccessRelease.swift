package import CairnKit
import FoundationEssentials
package import ReleasesContract

/// A request to see a patient's records, on which the holder's approvers decide as on a file.
///
/// The ledger has the requester's signature and the answers. The feature that keeps the request
/// opens the access once it is approved.
package struct AccessRelease: Sendable {
    let requester: Identifier
    /// This node's Patient record.
    let patient: Identifier
    /// The request's page.
    let path: String
    let requesterName, reason: String?
    /// Set once it is over, which a consent or a refusal in the console also brings about.
    let end: ReleaseService.Standing?
    /// Audits that somebody saw the request's text.
    let noteRead: @Sendable (RecordReader) throws -> Void

    package init(
        requester: Identifier, patient: Identifier, path: String, requesterName: String?,
        reason: String?, end: ReleaseService.Standing?,
        noteRead: @escaping @Sendable (RecordReader) throws -> Void
    ) {
        self.requester = requester
        self.patient = patient
        self.path = path
        self.requesterName = requesterName
        self.reason = reason
        self.end = end
        self.noteRead = noteRead
    }

    /// Tells its terms from a file's, also after the request was erased.
    fileprivate static let mark = Array("cairn/ar".utf8)

    /// The 32 bytes by which the ledger names a request. `content` must include a secret.
    package static func terms(of content: [UInt8]) -> [UInt8] {
        Array((mark + Digest.sha256(content).bytes).prefix(Digest.size))
    }

    /// The command that the requester signs.
    package static func command(terms: [UInt8], holder: Identifier, untilMs: UInt64) -> [UInt8] {
        var command = WireReleaseCommand()
        command.ask.holder = holder.bytes.field
        command.ask.terms = terms.field
        command.ask.purpose = PurposeOfUse.treat.rawValue
        command.ask.untilMs = untilMs
        return Wire.encode(command)
    }
}

/// A service that keeps access requests.
package protocol AccessReleaseSource: Sendable {
    /// The request with these terms; `nil` if it is not here.
    func accessRelease(under terms: [UInt8]) async throws -> AccessRelease?
}

extension WireReleaseState {
    var isAccessRequest: Bool { asked.terms.starts(with: AccessRelease.mark) }
}

extension ReleaseService {
    /// Whose approval a member requires; `nil` if it has no policy.
    package func policy(of member: Identifier) throws -> SignaturePolicy? {
        try state.overlay.value(.releasePolicy(of: member), as: WireReleasePolicy.self)
            .map { try SignaturePolicy($0.policy) }
    }

    /// How long this member's approved files can be fetched, in ms; 0 for the default.
    func openMs() throws -> UInt64 {
        try state.overlay.value(.releasePolicy(of: member), as: WireReleasePolicy.self)?.openMs ?? 0
    }

    /// The ledger's entry for an access request; `nil` until its requester has signed it.
    package func signed(_ terms: [UInt8], by person: Identifier, at holder: Identifier) throws
        -> (id: Digest, entry: WireReleaseState)?
    {
        guard let id = signatures.withLock({ $0[terms + person.bytes + holder.bytes] }) else {
            return nil
        }
        return try state.release(id).map { (id, try unsealed($0)) }
    }

    /// Whether enough people have approved access to a Patient, and are still entitled to.
    package func isApproved(_ entry: WireReleaseState, for patient: FoundRecord) async -> Bool {
        guard entry.standing == .run else { return false }
        return await !lacksAgreement(entry, (patient, patient.row.version))
    }

    /// Only the first signature of a request counts.
    func noteSignature(_ id: Digest, _ entry: WireReleaseState) {
        guard entry.isAccessRequest, entry.asked.purpose == PurposeOfUse.treat.rawValue,
            [entry.member, entry.asked.holder].contains(member.bytes.field)
        else { return }
        let key = [UInt8](entry.asked.terms + entry.person + entry.asked.holder)
        signatures.withLock { $0[key] = $0[key] ?? id }
    }

    /// The access request behind an entry, and its Patient in the place of a file.
    private func accessRequest(_ id: Digest, _ entry: WireReleaseState) async throws
        -> (request: AccessRelease, patient: AskedFile)?
    {
        let terms = [UInt8](entry.asked.terms)
        guard let person = Identifier(entry.person), let holder = Identifier(entry.asked.holder),
            try signed(terms, by: person, at: holder)?.id == id,
            let source = access.services.all((any AccessReleaseSource).self).first,
            let request = try await source.accessRelease(under: terms), request.requester == person,
            let patient = try records.index.found(record: request.patient)
        else { return nil }
        return (request, (patient, patient.row.version))
    }

    /// An access request as an approver sees it, or the requester at their own member.
    func askedForAccess(_ id: Digest, _ entry: WireReleaseState, for person: Identifier)
        async throws -> Asked?
    {
        guard let (request, patient) = try await accessRequest(id, entry) else { return nil }
        let isHolder = Identifier(entry.asked.holder) == member
        let isApprover = try await isAsked(person, entry, patient)
        guard isHolder ? isApprover : request.requester == person else { return nil }
        var standing = request.end ?? self.standing(ofOpen: entry)
        if standing == .approved, isHolder, await lacksAgreement(entry, patient) {
            standing = .pending
        }
        let hasAnswered = entry.stamps.contains { Identifier($0.person) == person }
        return Asked(
            id: id, entry: entry, standing: standing, file: nil,
            told: (patient.found.data.subject, patient.found), request: request,
            awaitsYou: isApprover && standing == .pending && !hasAnswered)
    }

    /// Unlike a file, approved access need not be fetched in time.
    private func standing(ofOpen entry: WireReleaseState) -> Standing {
        switch entry.standing {
        case .refused: .refused
        case .run: .approved
        default: entry.asked.untilMs < access.clock() ? .expired : .pending
        }
    }

    /// The Patient of an access request that a person is about to answer.
    func patient(answering id: Digest, _ entry: WireReleaseState, _ person: Identifier)
        async throws -> AskedFile
    {
        guard let (request, patient) = try await accessRequest(id, entry) else {
            throw NodeError(
                .notFound, "this access request has not arrived here, or was erased",
                hint: "`cairn release list` shows what awaits your decision")
        }
        // An answer that is sent again, because no reply came, is left to the ledger.
        if let end = request.end, !entry.stamps.contains(where: { Identifier($0.person) == person })
        {
            let words = end == .given ? "was granted" : end == .refused ? "was declined" : "expired"
            throw NodeError(.conflict, "this access request \(words), and needs no more answers")
        }
        return patient
    }

    /// A Patient's name or a record's title for an approver, who may have no right to read it.
    /// The caller audits this.
    ///
    /// - Returns: `nil` if it has none, is sensitive, or the patient objects to this reader.
    func title(of found: FoundRecord, shownTo reader: RecordReader) async throws -> String? {
        guard !found.row.deleted else { return nil }
        guard found.row.type != "Binary" else {
            guard let naming = try records.index.found(naming: found.row).first,
                naming.row.type != "Binary"
            else { return nil }
            return try await title(of: naming, shownTo: reader)
        }
        if try !reader.judge(found, .read).decision.isPermitted {
            let objection = try access.decide(
                found.data, .read, for: reader.request, reader.caller,
                at: access.environment(for: reader.request),
                steps: [.objection])
            guard found.data.sensitivity.isEmpty, objection.step != .objection else { return nil }
        }
        return try await records.open(found.row, for: .oversight, isDecided: true).parsed()
            .displayName
    }
}
