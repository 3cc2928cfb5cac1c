import BreakGlass
package import CairnKit
import Erasure
package import FoundationEssentials

/// Inboxes, live streams, FHIR Subscriptions and mail.
package enum InboxFeature: NodeFeature {
    package static let extensionPoints: [Any.Type] = [
        (any BackupParticipant.Type).self, (any CommandProvider.Type).self,
        (any EndpointProvider.Type).self, (any NodeFeature.Type).self,
        (any NoticeKindProvider.Type).self, (any ServingFeature.Type).self,
        (any StoreOwner.Type).self, (any TopicProvider.Type).self,
    ]

    package static let requiredServices: [any Sendable.Type] = [EmergencyPatients.self]

    package static func open(_ context: NodeContext) async throws {
        let services = context.services
        services.add(LedgerEventCache(context.records.reader, services))
        services.add(RecentActs(context.records.state, services), as: (any BlockObserver).self)
        services.add(ErasurePages(), as: (any RecordNoticeSource).self)
        let subscriptions = try await Subscriptions(context)
        subscriptions.addMigrations(context)
        services.add(subscriptions)
        services.add(
            SubscriptionReceivers(subscriptions), as: (any BackgroundWorker).self,
            (any ReceiverSource).self)
        services.add(
            NoticeDelivery(subscriptions), as: (any BackgroundWorker).self,
            (any BlockObserver).self, (any ErasureParticipant).self, (any PendingWriteObserver).self
        )
        services.add(QueuedAddresses(subscriptions: subscriptions), as: (any RemainderSource).self)
        context.access.emergencies.onOpened.withLock {
            $0.call = { [weak subscriptions] in subscriptions?.queueMail(aboutOpened: $0) }
        }
    }
}

extension InboxFeature: StoreOwner, BackupParticipant {
    package static let stores = [
        SubscriptionFiles.own, SubscriptionFiles.shared, BreakGlassMailQueue.declaration,
        PeoplePlace.declaration,
    ]
    package static let backupFolders = [Subscriptions.formerFiles]

    package static func didRestore(_ draft: DataDirectory, from backup: String?, of node: Data)
        throws
    {
        try Subscriptions.noteRestore(draft.notices)
    }
}

extension InboxFeature: NoticeKindProvider {
    package static let noticeKinds: [Notice.Kind] =
        [
            .read, .refused, .erased, .written, .shared, .arrived, .consent, .proposalAwaits,
            .recovery,
            .person, .network, .accountLinked, .more,
        ] + GuardianAct.allCases.map(Notice.Kind.guardian)
    /// The kinds that a stored event about a patient can have.
    static let aboutPatients = noticeKinds + BreakGlassFeature.noticeKinds
}

extension InboxFeature: CommandProvider {
    package static let commands: [CommandAudience: [any ParsableCommand.Type]] = [
        .clinicians: [InboxCommand.command]
    ]
}

extension CairnNode {
    /// The subscriptions through which people are notified outside this node.
    package var subscriptions: Subscriptions { services[Subscriptions.self] }
}

/// Sends notifications while the node runs, and mails patients before their records are erased.
private final class NoticeDelivery: BackgroundWorker, BlockObserver, ErasureParticipant {
    let stage = BlockStage.workers
    let subscriptions: Subscriptions
    private let sendsMail = Atomic(false)

    init(_ subscriptions: Subscriptions) { self.subscriptions = subscriptions }

    func prepare(_ environment: WorkerEnvironment) {
        sendsMail.store(environment.outside?.notices?.mail != nil, ordering: .releasing)
    }

    func run(_ environment: WorkerEnvironment) async {
        guard let notices = environment.outside?.notices else { return }
        await withTaskExecutorPreference(SerialThread("cairn.notices")) {
            await subscriptions.run(notices) { environment.servesRecords() }
        }
    }

    func note(_ blocks: [ExecutedBlock]) {
        if subscriptions.followsBlocks.load(ordering: .acquiring) { subscriptions.work.step() }
    }

    func willErase(_ erasure: WireErasureState) async {
        if sendsMail.load(ordering: .acquiring) { await subscriptions.writeAboutErasure(erasure) }
    }

    func erase(_ records: [Identifier], for erasure: Digest) throws {
        try subscriptions.erase(records)
    }
}

/// Leads from the inbox to the pages of erasure requests, whose notices come from the ledger.
struct ErasurePages: RecordNoticeSource {
    func notices(for reader: RecordReader, upTo nowMs: UInt64) -> [Notice] { [] }

    func address(of notice: Notice) -> String? {
        ErasureFeature.noticeKinds.contains(notice.kind) ? "/erasures/\(notice.about)" : nil
    }
}

/// Mail about a critical result does not wait for a block.
extension NoticeDelivery: PendingWriteObserver {
    func notePending(_ transactions: [UnverifiedTransaction]) { note([]) }
}

extension InboxFeature: ServingFeature {
    package static func statusCheck(_ node: CairnNode, _ logger: Logger) -> (inout ProblemLog) ->
        Void
    {
        var mail = MailStatusLogger(logger: logger)
        return { _ in mail.logChanges(node) }
    }
}
