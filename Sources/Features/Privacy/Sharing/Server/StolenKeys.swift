package import CairnKit

/// A service whose grants are not on the ledger, and end when their signer's key is revoked.
package protocol KeyGrantSource: Sendable {
    /// Those that a key may have signed, in words that name no patient.
    func grants(of person: Identifier, key: Digest) async throws -> [String]
}

/// What a stolen key signed.
struct TheftReport: Codable, Sendable {
    static let route = Route<NoBody, TheftReport>(.post, "/api/v1/stolen-keys/{key}")

    var ended: [String] = []
    /// What only a person can undo.
    var toReview: [String] = []
}

/// Lists what a stolen key signed, and voids the access that it granted. The ledger lets no node
/// end a person's grant, so those stay there until somebody withdraws them.
final class StolenKeys: BlockObserver {
    /// The ids of the voided grants.
    static let declaration = StoreDeclaration("stolen-keys")

    private let store: FeatureStore<[Digest]>
    private let sender: ShareSender
    private let loaded = Mutex<UInt64?>(nil)

    init(_ context: NodeContext, _ sender: ShareSender) throws {
        store = try FeatureStore(Self.declaration, context)
        self.sender = sender
        try load()
    }

    /// A replica's store changes under it.
    func note(_ blocks: [ExecutedBlock]) throws { try load() }

    private func load() throws {
        try loaded.withLock { loaded in
            let revision = store.revision
            guard loaded != revision else { return }
            if let voided = try store.read(sender.access.member) {
                try sender.rules.void(voided)
                sender.lookAgain()
            }
            loaded = revision
        }
    }

    func report(_ key: Digest, of person: Identifier, sinceMs: UInt64) async throws -> TheftReport {
        var (report, grants) = try await BlockingPool.run {
            try self.signed(by: key, of: person, sinceMs: sinceMs)
        }
        try store.update(sender.access.member) { $0 = Set(($0 ?? []) + grants).sorted() }
        try load()
        let services = sender.access.services
        for source in services.all((any KeyGrantSource).self) {
            report.ended += try await source.grants(of: person, key: key)
        }
        for source in services.all((any ReceiverSource).self) {
            report.ended += try await source.receivers().filter {
                $0.kind == .subscription && $0.owner == person
            }.map { "records sent to \($0.title)" }
        }
        report.ended.append("its sessions, tokens and applications")
        return report
    }

    /// Reads the chain backwards. A write made with the key's token has only the node's signature,
    /// so all record writes of the key's owner are counted.
    private func signed(by key: Digest, of person: Identifier, sinceMs: UInt64) throws -> (
        TheftReport, grants: [Digest]
    ) {
        var report = TheftReport()
        var grants = [Digest]()
        var writes = 0
        for height in stride(from: sender.engine.head.tip.height, to: 0, by: -1) {
            guard let block = try sender.records.reader.block(height) else {
                report.toReview.append(
                    "anything up to block \(height), which this node does not store")
                break
            }
            let atMs = try Header(bytes: block.headerBytes).timeMs
            guard atMs >= sinceMs else { break }
            let submitted = try block.executedSubmissions().flatMap(\.transactions)
            for transaction in submitted.map(sender.state.signed)
            where try
                (transaction.stamps.contains(where: { $0.key == key })
                || transaction.intent.author == person
                    && transaction.intent.contract == Contracts.Name.records.rawValue)
                && sender.state.place(of: transaction.id)?.height == height
            {
                let when = ", \(FHIRTime.minute(Int64(clamping: atMs))), \(transaction.id)"
                if transaction.intent.contract == Contracts.Name.records.rawValue {
                    writes += 1
                    report.toReview += try RecordsCommand.writes(transaction.intent.command)
                        .compactMap { try sender.records.index.current(record: $0.record) }
                        .filter { OrderMark.isOrder($0.type) || $0.type == GuardianMark.type }.map {
                            "\($0.type), record \($0.record)" + when
                        }
                } else if let grant = try grant(transaction.id) {
                    grants.append(transaction.id)
                    report.ended.append(grant + when)
                } else {
                    report.toReview.append(
                        words(transaction.proposed ?? transaction.intent) + when)
                }
            }
        }
        if writes > 0 { report.toReview.append("\(Counted.text(writes, "write")) of records") }
        return (report, grants)
    }

    /// `nil` unless a transaction gave access.
    private func grant(_ id: Digest) throws -> String? {
        let basis = try sender.state.basis(id)?.opened
        guard basis?.kind != AccessRule.Kind.objection.rawValue,
            let grantee = try (basis?.grantee ?? sender.state.share(id)?.grantee).flatMap({
                Identifier($0)
            })
        else { return nil }
        return
            "\(basis?.kind ?? "share") for "
            + "\(try sender.state.member(grantee)?.description_p.name ?? "a member")"
    }

    private func words(_ intent: Intent) -> String {
        guard intent.contract == Contracts.Name.basis.rawValue else {
            return ActWords.text(intent, contracts: sender.state.registry)
        }
        return switch WireBasisCommand(command: intent.command)?.command {
        case .open: "an objection"
        case .end(let end): "the withdrawal of the consent or objection \(Hex.encode(end.basis))"
        case .policy, nil: "a change of the access policy"
        }
    }
}
