import AccessAudit
import AccessPolicy
import Consent
import Contracts
import FeatureKit
import FoundationEssentials
import HTTPKit
import Identity
import LedgerCore
import LedgerRuntime
import MemberCalls
import NodeSupport
import Notifications
import Ordering
import RecordStore
import Vault

/// Keeps access requests in `DIR/access-requests`, and delivers them and their answers.
final class RecordsRequests: Sendable {
    typealias Kept = RecordsRequest.Kept

    private struct State {
        var kept: [Identifier: Kept] = [:]
        var changes = 0
    }

    private let access: AccessControl
    private let calls: MemberCalls
    private let folder: SealedFolder
    private let state: Watched<State>

    /// After this a request and its answer are deleted, and the clinician may ask again.
    static let lifetimeDays: UInt64 = 14
    /// Of one member, so that it fills neither the disk nor, for long, the inboxes.
    private static let keptMax = 2_000
    /// Between two attempts to deliver, and two looks for expired requests.
    private static let retry = Duration.seconds(5)

    init(_ context: NodeContext) throws {
        access = context.access
        calls = context.services[MemberCalls.self]
        folder = SealedFolder(
            context.configuration.directory.path + "/access-requests", context.identity)
        var state = State()
        for name in try folder.names() {
            state.kept[name] = folder.read(name).flatMap {
                try? JSONDecoder().decode(Kept.self, from: Data($0))
            }
        }
        self.state = Watched(state)
    }

    private var all: [Kept] {
        state.withLock { Array($0.kept.values) }.filter { !isExpired($0) }
            .sorted { ($0.askedMs, $0.request.id) > ($1.askedMs, $1.request.id) }
    }

    private func isExpired(_ kept: Kept) -> Bool {
        kept.askedMs + RecordsRequests.lifetimeDays * 86_400_000 < access.clock()
    }

    /// Changes one request durably; `change` answers `nil` to leave all as they are.
    private func update(_ change: ([Identifier: Kept]) throws -> Kept?) throws {
        try state.change { state in
            Result {
                guard let kept = try change(state.kept) else { return }
                try folder.write([UInt8](try JSONEncoder().encode(kept)), as: kept.request.id)
                state.kept[kept.request.id] = kept
                state.changes += 1
            }
        }.get()
    }

    /// Adds a request, unless the same one is open or was declined; gives the one that counts.
    @discardableResult
    func add(_ request: RecordsRequest, patient: Identifier) throws -> RecordsRequest {
        var current = request
        try update { all in
            let ofMember = all.values.map(\.request).filter { $0.grantee == request.grantee }
            let same = ofMember.first {
                $0.requester == request.requester && $0.patient == request.patient
                    && $0.answer != .granted
            }
            if let known = all[request.id]?.request ?? same {
                current = known
                return nil
            }
            guard ofMember.count < RecordsRequests.keptMax else {
                throw NodeError(.busy, "too many access requests are open", hint: "try again later")
            }
            return Kept(
                request: request, patient: patient, askedMs: access.clock(),
                isDelivered: request.custodian == access.member)
        }
        return current
    }

    /// Answers a request. A consent or share counts also after a refusal.
    func answer(_ id: Identifier, _ answer: RecordsRequest.Answer, isDelivered: Bool = false) throws
    {
        try update { all in
            guard var kept = all[id], kept.request.answer != answer, kept.request.answer != .granted
            else { return nil }
            kept.request.answer = answer
            (kept.answeredMs, kept.isDelivered) = (access.clock(), isDelivered)
            return kept
        }
    }

    /// The requests that concern a reader's caller, the newest first.
    func all(for reader: RecordReader) throws -> [(kept: Kept, party: RecordsRequest.Party)] {
        try all.compactMap { kept in try party(to: kept, reader).map { (kept, $0) } }
    }

    private func party(to kept: Kept, _ reader: RecordReader) throws -> RecordsRequest.Party? {
        let caller = reader.request.caller
        guard caller.member == access.member, caller.scope == nil,
            let found = try access.records.index.found(record: kept.patient)
        else { return nil }
        if kept.request.requester == caller.person { return .requester }
        if let subject = found.data.subject, reader.request.own.contains(subject) {
            let isWard =
                try access.records.index.wards(
                    of: caller.person, atMs: Int64(clamping: access.clock()))[subject] != nil
            let guardian = try access.records.guardian(caller.person, for: subject)
            return !isWard || guardian?.except.isEmpty == true ? .patient : nil
        }
        guard kept.request.custodian == access.member,
            try caller.holds(.privacyOfficer)
                || caller.holds(.practitioner) && reader.judge(found, .read).decision.isPermitted,
            (try? access.requireMayShare(found.row, by: caller)) != nil
        else { return nil }
        return .staff
    }
}

extension RecordsRequests: MemberCallHandler {
    func answer(_ call: MemberCall) throws -> (any Encodable)? {
        guard call.name == PortalCall.request.rawValue else { return nil }
        var request: RecordsRequest = try call.question()
        let told = request.answer
        if request.custodian == access.member, request.grantee == call.member {
            guard let person = try PeopleDirectory(state: access.state).person(request.requester),
                person.member == call.member,
                !person.knownRoles.isDisjoint(with: Permissions.treating)
            else { throw NodeError(.forbidden, "only a member's clinicians can request access") }
            // The answer does not tell which records are Patients.
            guard let found = try access.records.index.found(record: request.patient),
                found.row.type == "Patient", found.data.share == nil
            else { return true }
            request.answer = nil
            let known = try add(request, patient: request.patient)
            // The patient may decline at their home member. Only the ledger grants.
            if told == .declined, known.grantee == call.member {
                try answer(known.id, .declined, isDelivered: true)
            }
        } else if let told,
            state.withLock({ $0.kept[request.id] })?.request.custodian == call.member
        {
            try answer(request.id, told, isDelivered: true)
        }
        return true
    }
}

extension RecordsRequests: BlockObserver {
    /// Marks the requests that a new consent or share grants, however it was made.
    func note(_ blocks: [ExecutedBlock]) throws {
        let waiting = state.withLock { $0.kept }.values.map(\.request).filter {
            $0.custodian == access.member && $0.answer != .granted
        }
        guard !waiting.isEmpty else { return }
        for outcome in blocks.flatMap(\.outcomes) where outcome.refusal == nil {
            let id = outcome.transaction.id
            guard let share = access.shares.share(id), !share.isByEmergency,
                let terms = try access.consents.keystore.shareTerms(share.terms),
                terms.records.isEmpty, terms.contexts.isEmpty, share.purposes.contains(.treat)
            else { continue }
            let rule = try access.state.basis(id).flatMap { AccessRule(id, $0.opened, terms) }
            for request in waiting
            where request.patient == Identifier(terms.patient)
                && request.grantee == Identifier(share.grantee)
            {
                guard try rule.map({ try permits($0, request.requester) }) ?? true else { continue }
                // A full disk must not stop the node over a status.
                try? answer(request.id, .granted)
            }
        }
    }

    private func permits(_ rule: AccessRule, _ person: Identifier) throws -> Bool {
        guard let known = try PeopleDirectory(state: access.state).person(person) else {
            return false
        }
        let caller = AccessCaller(
            person: person, member: known.member, roles: Array(known.knownRoles),
            attributes: known.attributes + known.ownRoles.map(\.text))
        return rule.provision.purposes.contains(.treat) && rule.concerns(caller)
    }
}

extension RecordsRequests: PrimaryWorker {
    func run(_ environment: WorkerEnvironment) async {
        while !Task.isCancelled {
            let changes = state.withLock { $0.changes }
            if environment.servesRecords() {
                try? sweep()
                await deliver()
            }
            await state.wait(atMost: RecordsRequests.retry) { $0.changes == changes }
        }
    }

    /// Deletes what has expired, or is about an erased patient.
    private func sweep() throws {
        for (id, kept) in state.withLock({ $0.kept })
        where try isExpired(kept) || access.records.index.current(record: kept.patient) == nil {
            try folder.remove(id)
            state.withLock { $0.kept[id] = nil }
        }
    }

    private func deliver() async {
        var unreachable = Set<Identifier>()
        for request in all.filter({ !$0.isDelivered }).map(\.request) {
            let other = request.custodian == access.member ? request.grantee : request.custodian
            guard !unreachable.contains(other) else { continue }
            do {
                let _: Bool = try await calls.ask(other, PortalCall.request.rawValue, request)
                try update { all in
                    guard var kept = all[request.id], kept.request.answer == request.answer else {
                        return nil
                    }
                    kept.isDelivered = true
                    return kept
                }
            } catch {
                if (error as? NodeError)?.code == .unavailable { unreachable.insert(other) }
            }
        }
    }
}

extension RecordsRequests: RecordNoticeSource {
    func notices(for reader: RecordReader, upTo nowMs: UInt64) throws -> [Notice] {
        try all(for: reader).compactMap { kept, party in
            let about = "\(kept.request.id)"
            return switch (party == .requester, kept.request.answer) {
            case (false, nil): Notice(kind: .accessRequested, atMs: kept.askedMs, about: about)
            case (true, .granted): Notice(kind: .accessGranted, atMs: kept.answeredMs, about: about)
            case (true, .declined):
                Notice(kind: .accessDeclined, atMs: kept.answeredMs, about: about)
            default: nil
            }
        }
    }

    func address(of notice: Notice) -> String? {
        PortalFeature.noticeKinds.contains(notice.kind) ? "/access-requests/\(notice.about)" : nil
    }
}
