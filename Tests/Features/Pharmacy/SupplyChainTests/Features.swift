import Channels
import EPCIS
import Formulary
import Prescriptions
import SupplyChain
import Terminology
import Testing

@testable import NodeTestSupport

extension Trait where Self == InstalledFeatures {
    static var features: Self {
        InstalledFeatures(adding: [
            ChannelsFeature.self,
            EPCISFeature.self,
            SupplyChainFeature.self,
            FormularyFeature.self,
            PrescriptionsFeature.self,
            TerminologyFeature.self,
        ])
    }
}
