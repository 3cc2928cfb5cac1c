import CairnKit
import Releases
import ReleasesContract
import Sharing

/// Requests to a member with a release policy. Its approvers answer on the ledger, and its node
/// then opens the records to the requester alone.
extension RecordsRequests {
    /// How long approved access lasts: as long as a treatment relationship after a visit.
    static let accessDays: UInt64 = 30

    var releases: ReleaseService? { access.services.all(ReleaseService.self).first }

    /// Whose approval a request to a member needs. In an `opt-in` network only patients grant.
    func policy(of custodian: Identifier) throws -> SignaturePolicy? {
        try access.environment().model == .optIn ? nil : releases?.policy(of: custodian)
    }

    /// The request on the ledger; `nil` until the requester has signed it.
    func signed(_ request: RecordsRequest) throws -> (id: Digest, entry: WireReleaseState)? {
        try releases?.signed(request.terms, by: request.requester, at: request.custodian)
    }

    /// The same as its requester or an approver sees it; `nil` for anybody else.
    func approvals(of request: RecordsRequest, for person: Identifier) async throws
        -> ReleaseService.Asked?
    {
        guard let (id, entry) = try signed(request) else { return nil }
        return try await releases?.asked(id, entry, for: person)
    }

    /// Carries out what the approvers have decided. A request that fails keeps back no other.
    func review() async throws {
        guard try policy(of: access.member) != nil else { return }
        var problem: (any Error)?
        for kept in try await stored() where kept.request.custodian == access.member {
            guard kept.request.answer == nil, kept.isVoid != true else { continue }
            do { try await review(kept.request) } catch { problem = problem ?? error }
        }
        if let problem { throw problem }
    }

    private func review(_ request: RecordsRequest) async throws {
        let turn = await turns.take(["\(request.id)"])
        defer { turn.end() }
        guard let (id, entry) = try signed(request),
            try await store.get("\(request.id)")?.value.request.answer == nil,
            let patient = try access.records.index.found(record: request.patient)
        else { return }
        if let stamp = entry.stamps.first(where: { !$0.refusal.isEmpty }) {
            return try await answer(
                request.id, .declined, because: .init(ground: stamp.refusal),
                by: Identifier(stamp.person))
        }
        guard await releases?.isApproved(entry, for: patient) == true else { return }
        guard let requester = try caller(request.requester),
            requester.roles.contains(where: Permissions.treating.contains),
            try access.state.member(requester.member)?.isStruck == false
        else { return try await answer(request.id, .declined, because: .init(.notForThem)) }
        guard !patient.row.deleted else {
            return try await answer(request.id, .declined, because: .init(.infeasible))
        }
        let isOpen = try await access.services[ShareExchange.self].openAccess(
            to: patient, for: requester,
            untilMs: access.clock() + Duration.days(Self.accessDays).ms, approval: id)
        try await answer(
            request.id, isOpen ? .granted : .declined, because: isOpen ? nil : .init(.privacy))
    }
}

extension RecordsRequests: AccessReleaseSource {
    func accessRelease(under terms: [UInt8]) async throws -> AccessRelease? {
        guard let stored = try await store.all(withKey: Hex.encode(terms)).first?.value,
            stored.isVoid != true
        else { return nil }
        let kept = try current(stored)
        let request = kept.request
        let end: ReleaseService.Standing? =
            switch request.answer {
            case .granted: .given
            case .declined: .refused
            case nil: isExpired(kept) ? .expired : nil
            }
        return AccessRelease(
            requester: request.requester, patient: kept.patient, path: request.path,
            requesterName: request.requesterName, reason: request.reason, end: end,
            noteRead: { try kept.noteRead($0) })
    }
}

extension RecordsRequests: IntentValidator {
    /// Refuses a share by staff that would answer a request in the approvers' place.
    func validate(_ intent: Intent, _ stamps: [EStamp], _ reader: RecordReader?) async throws {
        guard intent.contract == Contracts.Name.sharing.rawValue,
            let policy = try policy(of: access.member),
            case .share(let share)? = try Wire.command(
                WireSharingCommand.self, from: intent.command
            ).command,
            let terms = try access.records.vault.keystore.shareTerms(share.terms)
        else { return }
        let requests = try await all().map(\.request).filter {
            $0.custodian == access.member && $0.grantee == Identifier(share.grantee)
                && $0.patient == Identifier(terms.patient) && $0.answer != .granted
        }
        guard !requests.isEmpty else { return }
        let isOpen = requests.contains { $0.answer == nil }
        throw NodeError(
            .forbidden,
            isOpen
                ? "that member's request for these records needs the approval of \(policy.words)"
                : "that member's request for these records was declined",
            hint: "the patient can still consent; staff can share again once the request is "
                + "granted or \(Self.lifetimeDays) days old")
    }
}
