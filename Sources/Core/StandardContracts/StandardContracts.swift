import BridgesContract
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
    /// The contracts of this release, for verifiers that do not link the features. A node collects
    /// the same ones from its features, and a test compares the two.
    package static let standard = ContractRegistry.core(adding: [
        ReleaseContract.self,
        ChannelRules.self,
        BridgeRules.self,
        Packs.self,
        PrescriptionContract.self,
        ClaimsContract.self,
        CrossBorderContract.self,
        StudyContract.self,
        ProgramContract.self,
    ])
}
