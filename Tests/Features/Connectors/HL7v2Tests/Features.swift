import HL7v2
import Imaging
import PatientIdentity
import Testing

@testable import NodeTestSupport

extension Trait where Self == InstalledFeatures {
    static var features: Self {
        InstalledFeatures(adding: [
            PatientIdentityFeature.self,
            HL7v2Feature.self,
            ImagingFeature.self,
        ])
    }
}
