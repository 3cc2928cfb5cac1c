import BreakGlass
import CairnKit
import Consent
import Directory
import Erasure
import Reindexing
import Sharing
import Testing

/// Chooses the features of the nodes that a suite opens.
///
/// Each test target defines its own as the trait `.features`, and so links no other feature.
struct InstalledFeatures: SuiteTrait, TestScoping {
    /// Every test node has these, since every feature must keep their rules.
    private static let privacy: [any Feature.Type] = [
        ReindexingFeature.self, ErasureFeature.self, PrivateRecordsFeature.self,
        MemberCallsFeature.self, DirectoryFeature.self, ConsentFeature.self,
        BreakGlassFeature.self, SharingFeature.self,
    ]

    private let features: [any Feature.Type]

    /// The privacy features, and then these. List them in the order of `StandardFeatures`.
    init(adding features: [any Feature.Type]) { self.features = Self.privacy + features }

    init(exactly features: [any Feature.Type]) { self.features = features }

    func provideScope(
        for test: Test, testCase: Test.Case?, performing function: @Sendable () async throws -> Void
    ) async throws {
        try await Installation.$current.withValue(features) { try await function() }
    }

    /// Those of the running suite.
    static var current: [any Feature.Type] {
        get throws {
            try #require(!Installation.current.isEmpty, "give the suite the trait .features")
            return Installation.current
        }
    }
}

extension CairnNode {
    /// Opens a node with the running suite's features.
    static func open(_ configuration: NodeConfiguration, clock: @escaping @Sendable () -> UInt64)
        async throws -> CairnNode
    {
        try await open(configuration, features: InstalledFeatures.current, clock: clock)
    }
}

extension DataVerifier {
    init(_ directory: DataDirectory) { self.init(directory, features: Installation.current) }
}

extension IndexedVersion {
    init(sidecar: Sidecar, content: [UInt8], locator: Identifier) throws {
        try self.init(
            sidecar: sidecar, content: content, locator: locator,
            contributors: Installation.current.all((any IndexContributor.Type).self))
    }
}
