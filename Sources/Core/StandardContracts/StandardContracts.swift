package import BridgesContract
import ChannelsContract
package import Contracts
import CrossBorderContract
import InsuranceContract
import PrescriptionsContract
import ProgramsContract
import ReleasesContract
import StudiesContract
import SupplyChainContract

extension ContractRegistry {
    /// The contracts of this release: the one list that nodes, offline verifiers and the client
    /// library share.
    package static let standard = ContractRegistry([
        Erasure.self,
        Sharing.self,
        Basis.self,
        Emergencies.self,
        AccessRoots.self,
        LedgerSettings.self,
        ChannelRules.self,
        BridgeRules<StandardPorts>.self,
        ReleaseContract.self,
        Packs.self,
        PrescriptionContract.self,
        CrossBorderContract.self,
        ProgramContract.self,
        ClaimsContract.self,
        StudyContract.self,
    ])
}

/// The contracts of this release that exchange messages with other networks.
package enum StandardPorts: BridgePorts {
    package static let all: [any BridgePort.Type] = [CrossBorderContract.self]
}

extension StateOverlay {
    /// A state without entries.
    package static var empty: StateOverlay {
        StateOverlay(contracts: .standard, base: { _ in nil }, members: { [] })
    }
}
