import CairnKit
import FoundationEssentials

extension Subscriptions {
    /// It is named by its host, since the rest of an address may hold a secret or a patient's name.
    func receiver(of entry: Entry) throws -> Receiver {
        let kept = entry.kept
        guard kept.channel != SubscriptionDocument.mail else { return .mailServer }
        let host = URLComponents(string: kept.endpoint)?.encodedHost ?? "an unknown host"
        var receiver = Receiver(
            .subscription, host, owner: Identifier(kept.person), detail: "Notices, without content")
        guard let search = entry.options.search, let owner = receiver.owner else { return receiver }
        let roles = try PeopleDirectory(state: access.state).person(owner)?.knownRoles ?? []
        let isOwn = roles.isSubset(of: [.patient, .guardian])
        let isOfOne =
            try isOwn
            || QueryString.pairs(search.query).contains {
                ["patient", "subject"].contains($0.name) && !$0.value.isEmpty
                    && !$0.value.contains(",")
            }
        let what = search.topic?.url ?? search.type
        let hasContent = entry.options.content == .fullResource
        receiver.detail =
            "\(what) of \(isOfOne ? "one patient" : "any patient"), "
            + (hasContent ? "with content" : "without content")
        if !isOwn, hasContent || !isOfOne, !roles.contains(.privacyOfficer) {
            receiver.terms = .sha256(Array(kept.id) + Array((kept.endpoint + receiver.detail).utf8))
            receiver.detail += " (Subscription/\(Hex.encode(kept.id)))"
        }
        return receiver
    }

    /// What a search is matched and delivered with; `nil` if the subscriber has left. One that a
    /// privacy officer has approved or made feeds an interface, and so is about all patients.
    func reader(for entry: Entry) throws -> RecordReader? {
        guard let listener = try listener(for: entry.kept) else { return nil }
        let receiver = try receiver(of: entry)
        let isApproved =
            try listener.request.caller.holds(.privacyOfficer)
            || receiver.terms != nil && access.refusal(of: receiver) == nil
        return isApproved ? listener.beyondTreatingTeam : listener
    }

    /// Why an officer's decision holds a subscription back.
    func refusal(of entry: Entry) -> String? {
        do { return try access.refusal(of: receiver(of: entry))?.message } catch {
            return error.nodeMessage
        }
    }

}

/// Puts subscriptions and mail on the register of receivers.
final class SubscriptionReceivers: ReceiverSource, BackgroundWorker {
    private let subscriptions: Subscriptions
    private let transport = Mutex<NoticeTransport?>(nil)

    init(_ subscriptions: Subscriptions) { self.subscriptions = subscriptions }

    func prepare(_ environment: WorkerEnvironment) {
        transport.withLock { $0 = environment.outside?.notices }
    }

    func run(_ environment: WorkerEnvironment) async {}

    private var entries: [Subscriptions.Entry] { subscriptions.ids.compactMap(subscriptions.entry) }

    func receivers() throws -> [Receiver] {
        try subscriptions.load()
        let others = try subscriptions.store.elsewhere().map {
            Subscriptions.Entry(kept: $0.kept, savedHeight: 0, options: $0.options)
        }
        return try (entries + others).map(subscriptions.receiver)
            + (transport.withLock { $0?.mail == nil } ? [] : [.mailServer])
    }

    func receiversDidChange() { subscriptions.work.step() }

    /// A plain subscription's endpoint is a FHIR base, which takes a DELETE for each resource that
    /// it got.
    func tell(_ receiver: Receiver, ofErased rows: [VersionRow]) async throws -> Bool {
        guard let transport = transport.withLock({ $0 }) else { return false }
        var left = Set(rows)
        for entry in entries where entry.options.isPlain && entry.options.content == .fullResource {
            let own = try subscriptions.receiver(of: entry)
            guard own.title == receiver.title, own.owner == receiver.owner else { continue }
            for row in rows where row.type == entry.options.search?.type {
                try await subscriptions.request(
                    "DELETE", entry.kept.url(of: row.reference), [], entry, transport)
                left.remove(row)
            }
        }
        return left.isEmpty
    }
}
