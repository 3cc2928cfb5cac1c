package import AccessAudit
import AccessPolicy
import Contracts
import FeatureKit
package import Identity
package import LedgerCore
package import NodeSupport
import Notifications
import RecordStore
import Synchronization

/// People who are told outside of this node that something concerns them.
///
/// Contract:
/// - Each subscription goes on from places in ledger and receipts that stand in its file, together
///   with what it found up to there. So a crash loses nothing, and repeats nothing confirmed.
/// - What goes out says that there is something, and not what. Whether its person may hear of it is
///   decided when it happens, and again when it goes out.
package final class Subscriptions: Sendable {
    let access: AccessControl
    private let store: FeatureStore<WireSubscription>
    let peoplePlace: PeoplePlace
    let retries: RetryQueue<String>
    let breakGlassMail: BreakGlassMailQueue
    let failures = Mutex(MailFailures())

    struct Entry: Sendable {
        var kept: WireSubscription
        /// Why the receiver was not reached the last time.
        var problem: String?
        /// The ledger's height in the file.
        var savedHeight: UInt64
        var isSending = false
        /// The round in which it was last taken.
        var round: UInt64 = 0
        var failures = 0
        /// When it is tried again, and when it was reached last.
        var nextMs: UInt64 = 0
        var reachedMs: UInt64 = 0
        /// When copies of other members' records are looked through again.
        var copiesMs: UInt64 = 0
    }
    private let entries = Mutex<[Identifier: Entry]>([:])
    /// Until when people who ended a mail get none by another subscription: they could have an
    /// address of somebody else's flooded.
    private let rests = Mutex<[Identifier: UInt64]>([:])

    /// The files that were not read yet: after the start, the damaged ones.
    private let unread: Mutex<Set<Identifier>>
    /// Whether all stored state is in memory.
    private let isLoaded = Mutex(false)
    /// Moves when an idle sender has something to do.
    let work = HeadSignal(height: 0)

    static let declaration = StoreDeclaration("notices", .perNode)
    /// Of all people, at some kilobytes each.
    private static let allMax = 4_096
    /// Of one person.
    private static let onesMax = 16
    /// Blocks without anything to tell after which a place is written down.
    static let savedBlocks: UInt64 = 1_000

    /// Reads what there is. Damage does not stop the node: whatever needs `load` reports it.
    init(_ context: NodeContext) async throws {
        access = context.access
        store = try FeatureStore(Self.declaration, context) {
            Wire.encode($0)
        } decode: {
            try Wire.decode(
                WireSubscription.self, from: $0, what: "subscription",
                limitBytes: StoreFolder.valueBytesMax)
        }
        unread = Mutex(Set(try store.names()))
        (peoplePlace, breakGlassMail) = (try PeoplePlace(context), try BreakGlassMailQueue(context))
        retries = RetryQueue("notifications", context.services)
        await retries.attempt("load", load)
        let marker = Subscriptions.restored(access.directory.notices)
        guard FileSystem.exists(marker) else { return }
        let isPartial = try hasLostRecords()
        for (id, entry) in entries.withLock({ $0 }) {
            if isPartial, try hasLostItsPatient(entry.kept) { try end(id) }
            try change(id, saves: true) { $0.kept.beginAgain() }
        }
        try FileSystem.remove(marker)
    }

    /// Reads what is stored and not yet in memory, such as a file that was repaired.
    ///
    /// - Throws: `NodeError.damaged`, after it has read all the rest.
    func load() throws {
        try isLoaded.withLock { isLoaded in
            guard !isLoaded else { return }
            var results = unread.withLock { $0 }.map { id in Result { try load(id) } }
            results.append(Result { try breakGlassMail.load() })
            let (folder, seal) = (access.directory.notices, AccessSeal(access.identity))
            if try !breakGlassMail.migrate(from: folder, seal) { countDroppedMail() }
            for result in results { try result.get() }
            isLoaded = true
        }
    }

    private func load(_ id: Identifier) throws {
        try unread.withLock { unread in
            guard unread.contains(id) else { return }
            if let kept = try store.read(id) {
                entries.withLock { $0[id] = Entry(kept: kept, savedHeight: kept.height) }
            }
            unread.remove(id)
        }
    }

    /// With which messages are signed.
    package var key: WalletPublicKey { WalletKey(access.identity.keys.stamp).publicKey }

    /// One, and why its receiver is not reached; `nil` where it is.
    package struct Known: Sendable {
        package let kept: WireSubscription
        package let problem: String?
    }

    /// Begins one for who asks.
    ///
    /// - Parameters:
    ///   - draft: what `SubscriptionDocument.read` gives.
    ///   - subject: the patient whom the draft names.
    package func add(
        _ draft: WireSubscription, about subject: Identifier?, by request: AccessRequest
    ) throws -> Known {
        var random = SystemRandomNumberGenerator()
        let id = Identifier(using: &random)
        var kept = draft
        kept.id = id.bytes.field
        kept.person = request.caller.person.bytes.field
        kept.purpose = request.purpose.rawValue
        kept.subject = (subject?.bytes ?? []).field
        kept.note(try access.newestPlace())
        if let subject {
            kept.copies = try access.copies(about: subject).map { WireToldCopy($0.row) }
        }
        try entries.withLock { [kept] entries in
            let own = entries.values.count { $0.kept.person == kept.person }
            guard own < Subscriptions.onesMax, entries.count < Subscriptions.allMax else {
                throw NodeError(
                    .conflict, "the subscription limit is reached",
                    hint:
                        "delete an unused subscription; the limit is \(Subscriptions.onesMax) "
                        + "per person and \(Subscriptions.allMax) per node"
                )
            }
            try save(kept)
            var entry = Entry(kept: kept, savedHeight: kept.height)
            if kept.channel == SubscriptionDocument.mail {
                entry.nextMs = rests.withLock { $0[request.caller.person] } ?? 0
            }
            entries[id] = entry
        }
        work.step()
        return Known(kept: kept, problem: nil)
    }

    /// Has one mail written to somebody who never asked for any, as soon as their last one is old
    /// enough.
    ///
    /// - Parameter untilMs: when it is given up.
    func writeOnce(to person: Identifier, at address: String, untilMs: UInt64) throws {
        var random = SystemRandomNumberGenerator()
        let fresh = Identifier(using: &random)
        try entries.withLock { entries in
            let known = entries.first {
                $0.value.kept.once && Identifier($0.value.kept.person) == person
            }
            let id = known?.key ?? fresh
            var entry = known?.value ?? Entry(kept: WireSubscription(), savedHeight: 0)
            entry.kept.id = id.bytes.field
            entry.kept.person = person.bytes.field
            entry.kept.channel = SubscriptionDocument.mail
            entry.kept.endpoint = SubscriptionDocument.mailScheme + address
            entry.kept.untilMs = untilMs
            entry.kept.once = true
            entry.kept.active = false
            try save(entry.kept)
            entries[id] = entry
        }
        work.step()
    }

    /// Those of one person, by id. They are complete once `load` has succeeded.
    package func all(of person: Identifier) -> [Known] {
        entries.withLock { $0 }.sorted { $0.key < $1.key }.map(\.value)
            .filter { Identifier($0.kept.person) == person && !$0.kept.once }
            .map { Known(kept: $0.kept, problem: $0.problem) }
    }

    /// One of a person's.
    ///
    /// - Throws: `NodeError.notFound`, also for another person's.
    package func one(_ id: String, of person: Identifier) throws -> Known {
        if let id = Identifier(hex: id) { try load(id) }
        guard let id = Identifier(hex: id), let entry = entries.withLock({ $0[id] }),
            Identifier(entry.kept.person) == person
        else { throw NodeError(.notFound, "you have no such subscription") }
        return Known(kept: entry.kept, problem: entry.problem)
    }

    /// Ends one of a person's.
    package func end(_ id: String, of person: Identifier) throws {
        guard let id = Identifier(try one(id, of: person).kept.id) else { return }
        try end(id)
    }

    func end(_ id: Identifier) throws {
        try entries.withLock { entries in
            guard let kept = entries[id]?.kept else { return }
            try store.remove(id)
            entries[id] = nil
            guard kept.channel == SubscriptionDocument.mail, !kept.once,
                let person = Identifier(kept.person)
            else { return }
            let now = access.clock()
            rests.withLock { rests in
                rests = rests.filter { $0.value > now }
                rests[person] = now + Subscriptions.mailMs
            }
        }
    }

    var ids: [Identifier] { entries.withLock { $0.keys.sorted() } }

    func entry(_ id: Identifier) -> Entry? { entries.withLock { $0[id] } }

    /// Changes one that was not ended meanwhile.
    ///
    /// - Parameter saves: whether that must outlast a crash.
    func change(_ id: Identifier, saves: Bool, _ body: (inout Entry) -> Void) throws {
        try entries.withLock { entries in
            guard var entry = entries[id] else { return }
            body(&entry)
            if saves { entry.savedHeight = entry.kept.height }
            // Where it cannot be written down it still counts for as long as the node runs.
            entries[id] = entry
            if saves { try save(entry.kept) }
        }
    }

    /// The same for what need not outlast a crash.
    func changeInMemory(_ id: Identifier, _ body: (inout Entry) -> Void) {
        entries.withLock { entries in
            guard var entry = entries[id] else { return }
            body(&entry)
            entries[id] = entry
        }
    }

    private func save(_ kept: WireSubscription) throws {
        guard let id = Identifier(kept.id) else { return }
        try store.write(kept, as: id)
    }
}

extension WireToldCopy {
    init(_ row: VersionRow) {
        self.init()
        record = row.record.bytes.field
        version = row.version
    }
}
