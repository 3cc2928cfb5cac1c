import Bridges
import BridgesContract
import CairnKit
import Consent
import Portal
import Sharing

/// Runs at the patient's home member. It answers a provider abroad and relays that provider's
/// requests to the patient's other members.
final class PassService: BridgeCallHandler {
    let access: AccessControl
    let passes: PatientRecordStore<TravelPass>
    let copies: FeatureStore<[RemoteCopy]>
    let receipts: FeatureStore<[CopyReceipt]>
    /// Passes whose copies may have to be recalled; `nil` stands for all.
    let queue: RetryQueue<Identifier?>
    /// The state keys of the records that have copies.
    let watched = Mutex<Set<[UInt8]>>([])
    let owner = Mutex(Owner())

    /// Every summary has this warning, so its presence does not reveal that anything was withheld.
    static let caveat =
        "This summary may be incomplete: patients can withhold records. Ask the patient about "
        + "allergies, medicines and conditions. What two providers recorded is listed twice."
    /// The same error for every cause, so that it does not reveal a patient's objection.
    static let refusal = NodeError(
        .gone, "this travel pass is unknown, has ended or is for another provider",
        hint: "check the code, or ask the patient for a new pass")
    /// Shorter than the timeout of the member call that may have delivered the request.
    private static let relayTime = Duration.milliseconds(4_500)

    init(_ context: NodeContext) throws {
        access = context.access
        passes = PatientRecordStore(context)
        copies = try FeatureStore(RemoteCopy.declaration, context)
        receipts = try FeatureStore(CopyReceipt.declaration, context)
        queue = RetryQueue("recall-copies-abroad", context.services)
        // A stale replica that takes over is marked as restored, too.
        if access.records.index.lost.mayGrow, try hasBridges {
            try Self.noteRestore(of: access.directory)
        }
    }

    var node: CairnNode { get throws { try owner.withLock { $0 }.require() } }
    var hasBridges: Bool { get throws { try !access.state.overlay.bridges().isEmpty } }

    func hasRevokedKey(_ pass: TravelPass) throws -> Bool {
        if let keys = pass.keys {
            return try keys.contains { try access.state.keyState($0)?.revoked != false }
        }
        // A pass from release 0.6.0 names no keys, so any revoked key of its signer may have signed
        // it.
        return try !access.state.revokedKeys(of: pass.signer).isEmpty
    }

    func grant(_ pass: TravelPass, to clinician: Clinician? = nil) async throws -> PassGrant? {
        guard !pass.isWithdrawn, !isRestored, try !hasRevokedKey(pass) else { return nil }
        return try await PassGrant(pass.scope, of: pass.patient, by: pass.signer, clinician, access)
    }

    func grant(_ delegation: Delegation, to clinician: Clinician? = nil) async throws -> PassGrant?
    {
        let account = try Accounts(node: node)
            .account(connectedBy: delegation.connection, to: delegation.home)
        guard let account else { return nil }
        var grant = try await PassGrant(
            delegation.scope, of: account.row.record, by: account.person, clinician, access)
        grant?.delegation = delegation
        return grant
    }

    func answer(_ call: BridgeCall) async throws -> (any Encodable)? {
        guard call.name == PassCall.name else { return nil }
        let question = try call.question(as: PassCall.self)
        guard let pass = try await passes.all(withKey: question.code).first?.value,
            pass.scope.provider.made(call),
            let grant = try await grant(pass, to: question.clinician)
        else { throw Self.refusal }
        let connections = try Accounts(node: node).connections(of: grant.account)
        // The provider knows neither the pass's id nor the connections'.
        let parts = ([Digest.zero] + connections.map(\.id))
            .map { Identifier(hashing: "\(pass.id)\($0)") }
        switch question.request {
        case .check:
            return PassCall.Admission(
                untilMs: pass.scope.untilMs, parts: parts,
                unconnected: pass.holders.subtracting(connections.map(\.member)).count,
                notes: try await sentNotes(of: pass),
                identified: pass.identification(atMs: access.clock()))
        case .note(let draft): return try await file(draft, grant)
        case .part(let part, let copy, let request):
            guard let place = parts.firstIndex(of: part) else { throw Self.refusal }
            let answer =
                place == 0
                ? try await answer(request, for: copy, grant)
                : try await relay(request, for: copy, grant, to: connections[place - 1])
            if answer.classes & ~pass.shown != 0 {
                try await change(pass.id) { $0.shown |= answer.classes }
            }
            return answer
        }
    }

    func change(_ id: Identifier, _ body: (inout TravelPass) async throws -> Void) async throws {
        try await passes.update("\(id)") { stored in
            guard var pass = stored else { throw Self.refusal }
            try await body(&pass)
            return pass
        }
    }

    private func relay(
        _ request: PartRequest, for copy: Identifier, _ grant: PassGrant, to connection: Connection
    ) async throws -> PartAnswer {
        if case .summary = request {
            try track(copy, grant) { $0.members.insert(connection.member) }
        }
        let call = PartCall(
            delegation: Delegation(
                scope: grant.scope, home: access.member, connection: connection.id),
            clinician: grant.clinician, copy: copy, request: request)
        let calls = access.services[MemberCalls.self]
        do {
            return try await withTimeout(Self.relayTime) {
                try await calls.ask(connection.member, PartCall.name, call)
            }
        } catch let error as NodeError where error.code == .gone {
            throw Self.refusal
        } catch {
            FailureLog.note("asking a member for a travel pass", error)
            // Only that member knows whether the pass may reveal it.
            throw NodeError(.unavailable, "one of the patient's providers did not answer")
        }
    }
}

/// The home member vouches for the pass. It gains nothing by that: while the patient's connection
/// lasts, it has these records itself.
extension PassService: MemberCallHandler {
    func answer(_ call: MemberCall) async throws -> (any Encodable)? {
        if call.name == PartCall.erased {
            let record: Identifier = try call.question()
            for (pass, held) in try copies.all()
            where held.contains(where: { $0.record == record && $0.delegation?.home == call.member }
            ) {
                try markRecalled(record, of: pass)
                queue.add(pass)
            }
            return true
        }
        guard call.name == PartCall.name else { return nil }
        let question: PartCall = try call.question()
        var delegation = question.delegation
        // Another member must not choose the id of a pass here.
        delegation.scope.id = Identifier(hashing: "\(delegation.connection)\(delegation.scope.id)")
        guard delegation.home == call.member,
            let grant = try await grant(delegation, to: question.clinician)
        else { throw Self.refusal }
        return try await answer(question.request, for: question.copy, grant)
    }
}

extension PassService: ForeignConsentSource {
    /// The patient and privacy officers know of all passes, and a guardian of those they signed.
    func passes(of subject: Identifier, for caller: Caller) async throws -> [TravelPass] {
        let capacity = try await access.records.authority.speaker(caller.person, for: subject)?
            .capacity
        return try await passes.all(ofSubject: subject).map(\.value).filter {
            capacity == .patient || $0.signer == caller.person || caller.holds(.privacyOfficer)
        }
    }

    func consents(of patient: VersionRow, for reader: RecordReader) async throws -> [ForeignConsent]
    {
        guard try hasBridges, let subject = try access.records.index.subject(of: patient.record)
        else { return [] }
        return try await passes(of: subject, for: reader.request.caller)
            .filter { try $0.isInForce(atMs: access.clock()) && !hasRevokedKey($0) }.map(\.scope)
            .map {
                ForeignConsent(
                    id: $0.id, grantee: $0.provider.name, classes: Choice(bits: $0.classes),
                    untilMs: $0.untilMs)
            }
    }
}

extension PassService: KeyGrantSource {
    func grants(of person: Identifier, key: Digest) async throws -> [String] {
        try await passes.all().map(\.value).filter {
            $0.signer == person && $0.keys?.contains(key) != false
                && $0.isInForce(atMs: access.clock())
        }
        .map { "travel pass for \($0.scope.provider.name), \($0.id)" }
    }
}
