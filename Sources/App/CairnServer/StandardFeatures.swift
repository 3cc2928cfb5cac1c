import AuditReports
import Backup
import BreakGlass
import BulkExport
import Care
import Consent
import Corrections
import Directory
import Erasure
import FHIROperations
package import FeatureKit
import Governance
import KeyEscrow
package import LedgerRuntime
import MemberCalls
import NetworkStatus
package import NodeSupport
import Notifications
import PatientIdentity
import Portal
import Orders
import Reindexing
import Releases
import Replicas
import SampleLogin
import Sharing
import Terminology

/// The composition root: the one list of features.
package enum StandardFeatures {
    /// In the order in which they open. A feature comes after those whose services it uses.
    package static let all: [any Feature.Type] = [
        ReindexingFeature.self,
        ErasureFeature.self,
        ReplicasFeature.self,
        MemberCallsFeature.self,
        DirectoryFeature.self,
        ConsentFeature.self,
        BreakGlassFeature.self,
        SharingFeature.self,
        MemberCallsFeature.self,
        PatientIdentityFeature.self,
        BackupFeature.self,
        KeyEscrowFeature.self,
        ReleasesFeature.self,
        NotificationsFeature.self,
        OrdersFeature.self,
        CorrectionsFeature.self,
        AuditReportsFeature.self,
        FHIROperationsFeature.self,
        PortalFeature.self,
        NetworkStatusFeature.self,
        TerminologyFeature.self,
        SampleLoginFeature.self,
        BulkExportFeature.self,
        GovernanceFeature.self,
        CareFeature.self,
    ]
}

extension CairnNode {
    /// Opens the node of a data directory with all features.
    package static func open(
        _ configuration: NodeConfiguration, clock: @escaping @Sendable () -> UInt64
    ) async throws -> CairnNode {
        try await open(configuration, features: StandardFeatures.all, clock: clock)
    }
}
