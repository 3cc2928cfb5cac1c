import DICOMNetwork
import Imaging
import Orders
import Terminology
import Testing

@testable import NodeTestSupport

extension Trait where Self == InstalledFeatures {
    static var features: Self {
        InstalledFeatures(adding: [
            OrdersFeature.self,
            ImagingFeature.self,
            DICOMNetworkFeature.self,
            TerminologyFeature.self,
        ])
    }
}
