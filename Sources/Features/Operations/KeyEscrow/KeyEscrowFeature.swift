import Backup
package import CairnKit

/// Has other members keep shares of this member's keys, and its emergency sets.
package enum KeyEscrowFeature: NodeFeature {
    package static let extensionPoints: [Any.Type] = [
        (any CommandProvider.Type).self, (any NodeFeature.Type).self,
        (any PeerEndpointProvider.Type).self, (any SealingKeyUser.Type).self,
        (any ServingFeature.Type).self,
    ]

    package static func open(_ context: NodeContext) {
        context.services.add(
            EscrowObligations(
                files: EscrowFiles(context.configuration.directory), index: context.records.index,
                state: context.records.state),
            as: (any DepartureSource).self, (any ErasureParticipant).self,
            (any RecordHolderSource).self)
    }
}

extension KeyEscrowFeature: SealingKeyUser {
    package static func reencrypt(in directory: DataDirectory, _ identity: NodeIdentity) throws {
        try EscrowHoldings.sealAnew(in: directory, identity)
    }
}

/// Accounts for the keys and emergency sets that other members hold.
private struct EscrowObligations: DepartureSource, ErasureParticipant, RecordHolderSource {
    let files: EscrowFiles
    let index: RecordIndex
    let state: LedgerState

    /// Holders answer within seconds, unless they are offline.
    private static let attempts = 150
    private static let pause = Duration.milliseconds(20)

    /// Has the patients' emergency sets rebuilt at every holder that has any.
    func erase(_ records: [Identifier], for erasure: Digest) throws {
        if files.directory.isReplica { try forgetFinished() }
        try files.owe(Set(try records.compactMap { try index.subject(of: $0) }), for: erasure)
    }

    /// A replica notes what is owed only in case it takes over before an erasure is finished.
    private func forgetFinished() throws {
        for var owed in try files.owed() {
            if let id = owed.erasure, try state.erasure(id)?.standing == .approved { continue }
            owed.holders = []
            try files.keep(owed)
        }
    }

    /// Waits briefly until no escrowed copy of this member's keys can decrypt the erased records.
    func confirmErased() async throws {
        if files.directory.isReplica { return }
        for _ in 0..<EscrowObligations.attempts {
            if try files.hasEndedOlder() { return }
            try await Task.sleep(for: EscrowObligations.pause)
        }
        throw ErasurePending(
            "escrow holders still have older keys; cairn escrow status lists them")
    }

    func effects(ofRemoving member: Identifier) throws -> [String] {
        try holders(of: []).contains { $0.member == member }
            ? ["It holds a share of this member's escrowed keys. Name another holder first."] : []
    }

    func holders(of rows: [VersionRow]) throws -> [(has: String, member: Identifier)] {
        let nodes = Set((try files.state()?.holders ?? []).compactMap { Identifier($0.node) })
        let peers = PeerDirectory(state: state)
        return try peers.nodes().filter { nodes.contains($0.id) }.map { ("keys", $0.member) }
    }
}

extension KeyEscrowFeature: ServingFeature {
    package static func willServe(_ node: CairnNode, _ logger: Logger) {
        node.openEmergencySets(EscrowWiring.connect(node))
    }

    /// A holder keeps one deposit for each member, so only the primary hands anything out.
    package static func serve(_ node: CairnNode, _ logger: Logger) async {
        guard await node.role?.waitUntilPrimary() ?? true else { return }
        let connect: HolderConnection.Connect = { url in
            // One that was replaced without noticing would bring older keys back.
            guard await node.role?.confirmPrimary() ?? true else {
                throw NodeError(.unavailable, "etcd does not confirm that this node is the primary")
            }
            return try await EscrowWiring.connect(node)(url)
        }
        async let sets: Void = node.emergencySets.run(connect)
        await node.escrowKeeper.run(connect) { problem in
            guard let problem else { return logger.notice("key escrow is up to date") }
            logger.warning(
                "key escrow has not reached all holders", metadata: ["why": "\(problem)"])
        }
        await sets
    }
}
