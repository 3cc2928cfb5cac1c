import AuditReports
import Bridges
import Channels
import CrossBorder
import EPCIS
import Formulary
import Inbox
import Insurance
import Prescriptions
import SupplyChain
import Terminology
import Testing

@testable import NodeTestSupport

extension Trait where Self == InstalledFeatures {
    static var features: Self {
        InstalledFeatures(adding: [
            InboxFeature.self,
            AuditReportsFeature.self,
            ChannelsFeature.self,
            BridgesFeature.self,
            EPCISFeature.self,
            SupplyChainFeature.self,
            FormularyFeature.self,
            PrescriptionsFeature.self,
            InsuranceFeature.self,
            CrossBorderFeature.self,
            TerminologyFeature.self,
        ])
    }
}
