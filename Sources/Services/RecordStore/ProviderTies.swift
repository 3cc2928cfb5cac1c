package import LedgerCore
package import LedgerRuntime
package import NodeSupport
package import Vault

extension LedgerState {
    /// The country whose law a member is under, as the ledger says; `nil` where it does not.
    package func jurisdiction(of member: Identifier) throws -> String? {
        let found = try self.member(member)?.description_p.jurisdiction
        return found?.isEmpty ?? true ? nil : found
    }
}

/// Connects peer storage backends to the ledger and the transport. Every vault configuration passes
/// through here.
package struct ProviderTies: Sendable {
    private let directory: DataDirectory
    private let identity: NodeIdentity
    private let state: LedgerState
    private let peers: FragmentPeers?

    /// - Parameter peers: if `nil`, peer backends are unreachable.
    package init(
        _ directory: DataDirectory, _ identity: NodeIdentity, _ state: LedgerState,
        _ peers: FragmentPeers?
    ) {
        self.directory = directory
        self.identity = identity
        self.state = state
        self.peers = peers
    }

    /// - Throws: `NodeError.conflict` if the file and the ledger disagree on a jurisdiction, or the
    ///   residency policy leaves too few backends.
    package func connect(_ configuration: VaultConfiguration) throws -> VaultConfiguration {
        var connected = configuration
        connected.providers = try configuration.providers.map { provider in
            try (provider as? PeerProvider).map(connect) ?? provider
        }
        do { try connected.check() } catch VaultError.refused(let reason) {
            throw ProvidersFile.unusable(directory, reason)
        }
        return connected
    }

    private func connect(_ peer: PeerProvider) throws -> any StorageBackend {
        let member = peer.member
        guard member != identity.member else {
            throw ProvidersFile.unusable(
                directory, "\(peer.name) is this member's own node: use a directory or a bucket")
        }
        if let declared = peer.declaredJurisdiction, let law = try state.jurisdiction(of: member),
            law != declared
        {
            throw ProvidersFile.unusable(
                directory,
                "\(peer.name) has the jurisdiction \(declared), but the ledger lists \(law) for "
                    + "its member"
            )
        }
        let way = try peers?.way(
            FragmentPeers.Host(url: peer.place, member: member), identity,
            PeerDirectory(state: state))
        // Looked up at each placement: the member may reach this node's ledger only later.
        let law: @Sendable () -> String? = { [state] in
            FailureLog.attempt("reading a member's jurisdiction") {
                try state.jurisdiction(of: member)
            }
        }
        return peer.reached(by: way.map(told), lawOnLedger: law)
    }

    /// Converts transport errors to the vault's `Unreached`.
    private func told(_ way: @escaping FragmentPeers.Way) -> PeerProvider.Way {
        { call in
            do { return try await way(call) } catch let error as NodeError {
                throw PeerProvider.Unreached(error.message)
            }
        }
    }
}
