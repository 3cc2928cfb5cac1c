import Backup
import Channels
import EPCIS
import Formulary
import Inbox
import Insurance
import PatientIdentity
import Prescriptions
import SupplyChain
import Terminology
import Testing

@testable import NodeTestSupport

extension Trait where Self == InstalledFeatures {
    static var features: Self {
        InstalledFeatures(adding: [
            BackupFeature.self,
            InboxFeature.self,
            PatientIdentityFeature.self,
            ChannelsFeature.self,
            EPCISFeature.self,
            SupplyChainFeature.self,
            FormularyFeature.self,
            PrescriptionsFeature.self,
            InsuranceFeature.self,
            TerminologyFeature.self,
        ])
    }
}
