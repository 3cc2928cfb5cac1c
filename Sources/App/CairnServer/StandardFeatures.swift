import Abroad
import Accounts
import AuditReports
import Backup
import BreakGlass
import Bridges
import BulkExport
import BulkImport
package import CairnKit
import Care
import Channels
import ClinicalDocuments
import Cohorts
import Consent
import Corrections
import CrossBorder
import DICOMNetwork
import Devices
import Directory
import DocumentExchange
import EPCIS
import Erasure
import Extracts
import FHIROperations
import Formulary
import Genomes
import Governance
import HL7v2
import Hosting
import Imaging
import Inbox
import Insurance
import IntakeQueue
import KeyEscrow
import Models
import NetworkStatus
import Offline
import Orders
import PatientHome
import PatientIdentity
import PeerSupport
import Portal
import Prescriptions
import Profiles
import Programs
import PublicAnchor
import PublicHealth
import Questionnaires
import Receivers
import Reindexing
import Releases
import Replicas
import SampleLogin
import Setup
import Sharing
import Signals
import Spreadsheets
import Studies
import SupplyChain
import Surveys
import Terminology
import Trials
import Views

/// The composition root: the one list of features.
package enum StandardFeatures {
    /// In the order in which they open, and in which pages show their parts. A feature comes after
    /// those whose services it needs to open.
    package static let all: [any Feature.Type] = [
        ReindexingFeature.self,
        ErasureFeature.self,
        PrivateRecordsFeature.self,
        ReplicasFeature.self,
        MemberCallsFeature.self,
        DirectoryFeature.self,
        SetupFeature.self,
        ConsentFeature.self,
        BreakGlassFeature.self,
        SharingFeature.self,
        BackupFeature.self,
        KeyEscrowFeature.self,
        ReleasesFeature.self, ReceiversFeature.self,
        InboxFeature.self,
        OrdersFeature.self,
        AuditReportsFeature.self,
        FHIROperationsFeature.self,
        QuestionnairesFeature.self,
        PatientHomeFeature.self,
        PortalFeature.self,
        CareFeature.self,
        CorrectionsFeature.self,
        PatientIdentityFeature.self,
        ChannelsFeature.self,
        BridgesFeature.self,
        AbroadFeature.self,
        EPCISFeature.self,
        SupplyChainFeature.self,
        FormularyFeature.self,
        PrescriptionsFeature.self,
        InsuranceFeature.self,
        CrossBorderFeature.self,
        StudiesFeature.self,
        CohortsFeature.self,
        ModelsFeature.self,
        ExtractsFeature.self,
        TrialsFeature.self,
        PeerSupportFeature.self,
        SurveysFeature.self,
        GenomesFeature.self,
        PublicHealthFeature.self,
        IntakeQueueFeature.self,
        SpreadsheetsFeature.self,
        HL7v2Feature.self,
        ImagingFeature.self,
        DICOMNetworkFeature.self,
        ClinicalDocumentsFeature.self,
        DocumentExchangeFeature.self,
        SignalsFeature.self,
        DevicesFeature.self,
        NetworkStatusFeature.self,
        TerminologyFeature.self,
        ProfilesFeature.self,
        OfflineFeature.self,
        SampleLoginFeature.self,
        BulkExportFeature.self,
        BulkImportFeature.self,
        ViewsFeature.self,
        GovernanceFeature.self,
        AccountsFeature.self,
        HostingFeature.self,
        ProgramsFeature.self,
        PublicAnchorFeature.self,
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
