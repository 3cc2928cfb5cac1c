import AccessPolicy
import Bridges
import CairnClient
import Contracts
import Erasure
import FeatureKit
import FoundationEssentials
import LedgerCore
import LedgerRuntime
import NodeSupport
import RecordStore

/// A copy is recalled, and its pass ends, once it has anything that could not be sent again.
extension PassService: PrimaryWorker {
    /// How soon an expiry or a new label recalls a copy. Reads do not wait for that.
    private static let reviewInterval = Duration.seconds(300)

    func run(_ environment: WorkerEnvironment) async {
        await queue.run(startingWith: [nil]) { pass in
            if let pass { return try await review(pass) }
            for pass in try copies.names() { queue.add(pass) }
        }
    }

    private func review(_ pass: Identifier) async throws {
        guard let copy = try copies.read(pass), copy.certificate == nil else { return }
        if !copy.isRecalled {
            let erasure = try copy.sources.compactMap(access.state.erasure(of:)).first
            if erasure == nil, try await isCovered(copy, by: pass) {
                return queue.add(pass, after: Self.reviewInterval)
            }
            try copies.update(pass) {
                $0?.isRecalled = true
                $0?.erasure = erasure
            }
        }
        let provider = copy.provider
        let certificate: Data = try await access.services[BridgeCalls.self].ask(
            provider.id, in: provider.network, RecallCall.name,
            RecallCall(visitor: copy.visitor, record: copy.record))
        let proven = try await ErasureVerifier(trust: provider.trust(access.state))
            .verify([UInt8](certificate))
        guard proven.proof.network == "\(provider.network)",
            Identifier(proven.state.member) == provider.id,
            proven.state.records.contains(copy.record.bytes.field)
        else { throw NodeError(.unavailable, "the other network certified another erasure") }
        try copies.update(pass) {
            $0?.certificate = certificate
            $0?.sources = []
        }
    }

    private func isCovered(_ copy: RemoteCopy, by id: Identifier) async throws -> Bool {
        guard let pass = try await passes.get("\(id)")?.value, let grant = try await grant(pass)
        else { return false }
        return try copy.sources.allSatisfy { record in
            guard let found = try access.records.index.found(record: record) else { return false }
            return try grant.covers(found) && isStillOfPatient(found, grant)
        }
    }
}

extension PassService: BlockObserver {
    var stage: BlockStage { .workers }

    func note(_ blocks: [ExecutedBlock]) {
        if blocks.contains(where: { $0.accepts(anyOf: [.basis, .erasure]) }) { queue.add(nil) }
    }
}

/// An erasure's own certificate does not wait for another network, which could delay it for ever.
extension PassService: RemainderSource {
    func remainders(after erased: ErasedSet) throws -> [Remainder] {
        try copies.all().filter { !$1.sources.isDisjoint(with: erased.records) }.map {
            Remainder("the summary at \($1.provider.name) (travel pass \($0))", isHeld: false)
        }
    }
}
