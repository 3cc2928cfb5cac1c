import ClinicalDocuments
import Corrections
import DocumentExchange
import IntakeQueue
import Orders
import PatientIdentity
import Terminology
import Testing

@testable import NodeTestSupport

extension Trait where Self == InstalledFeatures {
    static var features: Self {
        InstalledFeatures(adding: [
            OrdersFeature.self,
            CorrectionsFeature.self,
            PatientIdentityFeature.self,
            IntakeQueueFeature.self,
            ClinicalDocumentsFeature.self,
            DocumentExchangeFeature.self,
            TerminologyFeature.self,
        ])
    }
}
