import Bridges
import BridgesContract
import CairnKit
import Erasure
import FoundationEssentials

/// A copy is recalled as soon as it contains anything that may no longer be disclosed.
extension PassService: PrimaryWorker {
    /// How soon an expiry recalls a copy. Reads do not wait for that.
    private static let reviewInterval = Duration.seconds(300)

    func run(_ environment: WorkerEnvironment) async {
        await queue.run(startingWith: [nil]) { pass in
            guard environment.servesRecords() else { return queue.add(pass, after: .seconds(1)) }
            guard let pass else {
                watched.withLock { $0 = [] }
                for pass in try copies.names() { queue.add(pass) }
                return try await endRestoredPasses()
            }
            for copy in try copies.read(pass) ?? [] {
                watched.withLock { $0.formUnion(copy.sources.map { StateKey.record($0).bytes }) }
                if !copy.isRecalled, try await isCovered(copy, by: pass) {
                    queue.add(pass, after: Self.reviewInterval)
                } else {
                    try await recall(copy, of: pass)
                }
            }
        }
    }

    private func isCovered(_ copy: RemoteCopy, by id: Identifier) async throws -> Bool {
        var current: PassGrant?
        if let delegation = copy.delegation {
            current = try await grant(delegation)
        } else if let pass = try await passes.get("\(id)")?.value {
            current = try await grant(pass)
        }
        return try copy.sources.allSatisfy { try current?.covered($0) != nil }
    }

    func markRecalled(_ record: Identifier, of pass: Identifier) throws {
        try copies.update(pass) { all in
            guard let place = all?.firstIndex(where: { $0.record == record }) else { return }
            all?[place].isRecalled = true
        }
    }

    private func recall(_ copy: RemoteCopy, of pass: Identifier) async throws {
        if !copy.isRecalled { try markRecalled(copy.record, of: pass) }
        let provider = copy.provider
        let certificate: Data = try await access.services[BridgeCalls.self].ask(
            provider.id, in: provider.network, RecallCall.name,
            RecallCall(visitor: copy.visitor, record: copy.record))
        let proven = try await ErasureVerifier(
            trust: provider.trust(access.state), contracts: access.state.registry
        )
        .verify([UInt8](certificate))
        guard proven.proof.network == "\(provider.network)",
            Identifier(proven.state.member) == provider.id,
            proven.state.records.contains(copy.record.bytes.field)
        else { throw NodeError(.unavailable, "the other network certified another erasure") }
        let receipt = CopyReceipt(
            provider: provider, record: copy.record,
            erasures: Set(try copy.sources.compactMap(access.state.erasure(of:))),
            certificate: certificate)
        try receipts.update(pass) { all in
            all = (all ?? []).filter { $0.record != copy.record } + [receipt]
        }
        try copies.update(pass) { all in
            all?.removeAll { $0.record == copy.record }
            if all?.isEmpty == true { all = nil }
        }
        // A member that misses this fetches its receipt when the pass expires.
        for member in copy.members {
            do {
                let _: Bool = try await access.services[MemberCalls.self]
                    .ask(member, PartCall.erased, copy.record)
            } catch { FailureLog.note("telling a member of an erased copy", error) }
        }
    }
}

/// A backup does not know which passes were withdrawn after it, so a restore ends them all.
extension PassService {
    private static func marker(_ directory: DataDirectory) -> String {
        directory.path + "/restored-passes"
    }

    static func noteRestore(of directory: DataDirectory) throws {
        try FileSystem.write([], to: marker(directory), mode: 0o600)
    }

    var isRestored: Bool { FileSystem.exists(Self.marker(access.directory)) }

    private func endRestoredPasses() async throws {
        guard isRestored else { return }
        for pass in try await passes.all().map(\.value) where pass.isInForce(atMs: access.clock()) {
            try await change(pass.id) { $0.isWithdrawn = true }
        }
        try FileManager.default.removeItem(atPath: Self.marker(access.directory))
    }
}

extension PassService: BlockObserver {
    var stage: BlockStage { .workers }

    func note(_ blocks: [ExecutedBlock]) {
        let isAffected = watched.withLock { keys in
            !keys.isEmpty
                && blocks.contains { block in
                    block.accepts(anyOf: [.approvals, .basis, .erasure, .people])
                        || block.writes.contains { keys.contains($0.key) }
                }
        }
        if isAffected { queue.add(nil) }
    }
}

extension PassService: ForeignCopySource, RemainderSource {
    /// As with a share, an erasure waits for the holder of a copy until that member is removed.
    private func holdings(of records: Set<Identifier>) throws -> [(what: String, isAwaited: Bool)] {
        try copies.all().flatMap { pass, all in
            try all.filter { !$0.sources.isDisjoint(with: records) }.map(\.provider).map { holder in
                let bridge = try access.state.overlay.bridge(holder.network)
                let members = bridge?.isActive == true ? bridge?.members.map(\.id) : nil
                return (
                    "the summary at \(holder.name) (travel pass \(pass))",
                    members?.contains(holder.id) == true
                )
            }
        }
    }

    func awaitsReceipt(for records: Set<Identifier>) throws -> Bool {
        try holdings(of: records).contains(where: \.isAwaited)
    }

    func receipts(for erasure: Digest) throws -> [ForeignReceipt] {
        try receipts.names().flatMap { pass in
            try (receipts.read(pass) ?? []).filter { $0.erasures.contains(erasure) }.map {
                (
                    $0.provider.id, $0.provider.name, "the summary (travel pass \(pass))",
                    Digest.sha256([UInt8]($0.certificate))
                )
            }
        }
    }

    func remainders(after erased: ErasedSet) throws -> [Remainder] {
        try holdings(of: erased.records).map { what, isAwaited in
            isAwaited
                ? Remainder(what, isHeld: false)
                : Remainder(what, because: "it has sent no receipt, and is no longer bridged")
        }
    }
}

extension PassService: ReceiverSource {
    func receivers() throws -> [Receiver] {
        try ForeignMember.all(access.state).map {
            Receiver(.travelPass, $0.name, detail: "The summaries of patients who sign a pass")
        }
    }

    /// A stopped provider's copies are recalled.
    func receiversDidChange() { queue.add(nil) }
}
