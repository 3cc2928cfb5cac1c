import Channels
import Programs
import Testing

@testable import NodeTestSupport

extension Trait where Self == InstalledFeatures {
    static var features: Self {
        InstalledFeatures(adding: [ChannelsFeature.self, ProgramsFeature.self])
    }
}
