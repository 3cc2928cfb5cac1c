import CairnKit

/// What a receiver gets, as a privacy officer has decided.
enum ReceiverStatus: String, Codable, CaseIterable, Sendable {
    case waiting, active, treatment, stopped

    var words: String {
        switch self {
        case .waiting: "Awaits approval"
        case .active: "Active"
        case .treatment: "Part of treatment"
        case .stopped: "Stopped"
        }
    }
}

/// What the member's privacy officers have decided about receivers.
final class ReceiverRegister: ReceiverPolicy {
    struct Decisions: Codable, Sendable {
        /// By `Receiver.key`.
        var stopped: Set<Digest> = []
        var treatment: Set<Digest> = []
        /// By `Receiver.terms`.
        var approved: Set<Digest> = []

        func isWaiting(_ receiver: Receiver) -> Bool {
            receiver.terms.map(approved.contains) == false
        }
    }

    static let declaration = StoreDeclaration("receivers")

    private let access: AccessControl
    private let store: FeatureStore<Decisions>
    private let cache = Mutex<(revision: UInt64, value: Decisions)?>(nil)

    /// The applications that have asked since the node started. Not all of them are registered.
    private let seen = Mutex<Set<String>>([])
    private static let seenMax = 1_000

    var seenApplications: Set<String> { seen.withLock { $0 } }

    init(_ context: NodeContext) throws {
        access = context.access
        store = try FeatureStore(Self.declaration, context)
    }

    var decisions: Decisions {
        get throws {
            try cache.withLock { cache in
                let revision = store.revision
                if let cache, cache.revision == revision { return cache.value }
                let value = try store.read(access.member) ?? Decisions()
                cache = (revision, value)
                return value
            }
        }
    }

    func change(_ body: (inout Decisions) -> Void) throws {
        try store.update(access.member) { stored in
            var decisions = stored ?? Decisions()
            body(&decisions)
            stored = decisions
        }
        for source in access.services.all((any ReceiverSource).self) { source.receiversDidChange() }
    }

    func all() async throws -> [Receiver] {
        var all = Set<Receiver>()
        for source in access.services.all((any ReceiverSource).self) {
            all.formUnion(try await source.receivers())
        }
        return all.sorted { ($0.title, $0.detail, $0.id) < ($1.title, $1.detail, $1.id) }
    }

    func receiver(_ id: String) async throws -> Receiver {
        guard let receiver = try await all().first(where: { "\($0.id)" == id }) else {
            throw NodeError(
                .notFound, "no receiver has this id; it may have ended or changed",
                hint: "choose one under Receivers, or pass a whole id from `cairn receiver list`")
        }
        return receiver
    }

    func status(of receiver: Receiver) throws -> ReceiverStatus {
        let decisions = try decisions
        let whole = Receiver(receiver.kind, receiver.name)
        if decisions.stopped.contains(receiver.key)
            || receiver.kind == .application && decisions.stopped.contains(whole.key)
        {
            return .stopped
        }
        if decisions.isWaiting(receiver) { return .waiting }
        return decisions.treatment.contains(receiver.key) ? .treatment : .active
    }

    func set(_ receiver: Receiver, to status: ReceiverStatus) throws {
        try change { decisions in
            decisions.stopped.remove(receiver.key)
            decisions.treatment.remove(receiver.key)
            if status == .stopped { decisions.stopped.insert(receiver.key) }
            if status == .treatment { decisions.treatment.insert(receiver.key) }
            if status == .active, let terms = receiver.terms { decisions.approved.insert(terms) }
        }
    }

    func refusal(of receiver: Receiver) throws -> NodeError? {
        if receiver.kind == .application {
            seen.withLock { if $0.count < Self.seenMax { $0.insert(receiver.name) } }
        }
        let decisions = try decisions
        let hint = "a privacy officer decides at /receivers, or with `cairn receiver`"
        if !decisions.stopped.isEmpty, decisions.stopped.contains(receiver.key) {
            return NodeError(.forbidden, "a privacy officer has stopped this receiver", hint: hint)
        }
        return decisions.isWaiting(receiver)
            ? NodeError(.forbidden, "this receiver awaits a privacy officer's approval", hint: hint)
            : nil
    }

    func isTreatment(_ receiver: Receiver) throws -> Bool {
        try decisions.treatment.contains(receiver.key)
    }

    func treatmentSystems() async throws -> [String] {
        try decisions.treatment.isEmpty ? [] : await all().filter(isTreatment).map(\.name)
    }
}

extension Receiver {
    /// Identifies a receiver by its title and owner, so that a new subscription of the same owner
    /// to the same host cannot evade a stop.
    var key: Digest { .sha256(Array(title.utf8) + (owner?.bytes ?? [])) }

    /// The id of its row in the register.
    var id: Digest { terms ?? key }
}
