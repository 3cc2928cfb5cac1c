import Channels
import EPCIS
import Governance
import NetworkStatus
import Replicas
import SupplyChain
import Testing

@testable import NodeTestSupport

extension Trait where Self == InstalledFeatures {
    static var features: Self {
        InstalledFeatures(adding: [
            ReplicasFeature.self,
            ChannelsFeature.self,
            EPCISFeature.self,
            SupplyChainFeature.self,
            NetworkStatusFeature.self,
            GovernanceFeature.self,
        ])
    }
}
