package import Contracts
import ReleasesContract

extension ContractRegistry {
    /// The contracts of this release: the one list that nodes, offline verifiers and the client
    /// library share.
    package static let standard = ContractRegistry([
        Erasure.self,
        Sharing.self,
        Basis.self,
        Emergencies.self,
        AccessRoots.self,
        ReleaseContract.self,
    ])
}

extension StateOverlay {
    /// Nothing is there yet.
    package static var empty: StateOverlay {
        StateOverlay(contracts: .standard, base: { _ in nil }, members: { [] })
    }
}
