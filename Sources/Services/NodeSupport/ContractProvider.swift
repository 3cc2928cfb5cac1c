package import Contracts

/// A feature with rules of its own on the ledger.
package protocol ContractProvider: Feature {
    /// Its contract. `StandardContracts` must list it too, for offline verifiers.
    static var contract: any LedgerContract.Type { get }
}

extension [any Feature.Type] {
    /// The contracts that a node with these features runs.
    package var contracts: ContractRegistry {
        .core(adding: all((any ContractProvider.Type).self).map { $0.contract })
    }
}
