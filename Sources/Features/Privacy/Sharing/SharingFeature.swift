package import CairnKit
import Erasure

/// Carries records between members, under shares, orders and treatment relationships.
package enum SharingFeature: NodeFeature, StoreOwner {
    package static let extensionPoints: [Any.Type] = [
        (any CommandProvider.Type).self, (any EndpointProvider.Type).self,
        (any IndexContributor.Type).self, (any NodeFeature.Type).self,
        (any NoticeKindProvider.Type).self, (any PeerEndpointProvider.Type).self,
        (any ServingFeature.Type).self, (any StoreOwner.Type).self,
    ]
    package static let stores = [StolenKeys.declaration]

    package static let requiredServices: [any Sendable.Type] = [Eraser.self, MemberCalls.self]

    package static func open(_ context: NodeContext) async throws {
        let exchange = try ShareExchange(context)
        try await exchange.receiver.reindex()
        try exchange.receiver.noteFiles()
        context.services.add(try StolenKeys(context, exchange.sender), as: (any BlockObserver).self)
        context.services.add(
            exchange, as: (any BackgroundWorker).self, (any BlockObserver).self,
            (any ClosableService).self, (any CopyLagSource).self, (any IntentValidator).self,
            (any RecordHolderSource).self)
        context.services.add(
            WithdrawnLabelResponder(sender: exchange.sender), as: (any MemberCallHandler).self)
        context.services.add(
            ShareWakeUp(table: context.access.shares), as: (any BlockObserver).self)
        context.services.add(
            DepartureNotices(access: context.access), as: (any DepartureSource).self,
            (any RecordNoticeSource).self)
    }
}

extension SharingFeature: NoticeKindProvider {
    package static let noticeKinds: [Notice.Kind] = [.memberLeft]
}

extension SharingFeature: IndexContributor {
    package static func indexEntries(of resource: JSONView?, _ row: VersionRow, isCopy: Bool)
        -> [SearchEntry]
    {
        isCopy ? [] : OrderMark.entries(of: resource, row)
    }
}

extension ShareExchange: BlockObserver {
    package var stage: BlockStage { .copies }
}

extension ShareExchange: ClosableService {
    package func close() { orders.close() }
}

/// Wakes the exchange once all features have seen a block.
private struct ShareWakeUp: BlockObserver {
    let table: ShareTable
    let stage = BlockStage.workers

    func note(_ blocks: [ExecutedBlock]) {
        guard let tip = blocks.last?.tip else { return }
        table.news.change { news in
            news.height = tip.height
            news.timeMs = tip.timeMs
        }
    }
}

/// Replicas get copies from their member's primary.
extension ShareExchange: PrimaryWorker {
    package func run(_ environment: WorkerEnvironment) async {
        await withTaskExecutorPreference(SerialThread("cairn.share")) {
            await run(environment.peers, mayGive: environment.servesRecords)
        }
    }
}

extension ShareExchange: IntentValidator {
    package func validate(_ intent: Intent, _ stamps: [EStamp], _ reader: RecordReader?) throws {
        try reader?.lookup.requireMayShare(intent)
    }
}

extension ShareExchange: RecordHolderSource {
    package func holders(of rows: [VersionRow]) throws -> [(has: String, member: Identifier)] {
        let names = Set(rows.map(\.record))
        let subjects = Set(try rows.compactMap { try access.records.index.subject(of: $0.record) })
        var members: Set<Identifier> = []
        for (id, share) in sender.table.given() where !share.isOver(atMs: sender.clock()) {
            let basis = try access.state.basis(id)?.opened
            guard let given = try ShareSender.Given(id, share, basis, sender.vault.keystore),
                let patient = given.patient, let grantee = Identifier(share.grantee),
                let subject = try access.records.index.subject(of: patient),
                try subjects.contains(subject)
                    || !subjects.isDisjoint(with: access.records.index.merged(with: subject)),
                given.records.isEmpty || !names.isDisjoint(with: given.records)
            else { continue }
            members.insert(grantee)
        }
        return members.sorted().map { ("copies", $0) }
    }
}

extension SharingFeature: ServingFeature {
    package static func statusCheck(_ node: CairnNode, _ logger: Logger) -> (inout ProblemLog) ->
        Void
    {
        { $0.report("record sharing is delayed", node.sharing.problem) }
    }
}
