import Abroad
import Accounts
import AuditReports
import Backup
import BreakGlass
import Bridges
import BulkExport
import BulkImport
import Care
import Channels
import ClinicalDocuments
import Cohorts
import Consent
import Console
import Corrections
import CrossBorder
import DICOMNetwork
import Devices
import Directory
import DocumentExchange
import EPCIS
import Erasure
import Extracts
import FHIRAPI
import FHIROperations
import FeatureKit
import Formulary
import Genomes
import Governance
import Hosting
import HL7v2
import HTTPKit
import HTTPTypes
import Imaging
import Inbox
import Insurance
import IntakeQueue
import KeyEscrow
import LedgerAPI
import MemberCalls
import Models
import NetworkStatus
import NodeSupport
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
import SignIn
import Signals
import Spreadsheets
import Studies
import SupplyChain
import Surveys
import Terminology
import Trials
import Views

/// How a feature takes part in the story.
struct Participant: Sendable {
    let feature: any Feature.Type
    /// Its `FeatureStore`s, none of which may ever hold a marker.
    var stores: [String] = []
    /// Its GET routes to which the story gives nothing to show. They are asked all the same.
    var idleRoutes: [String] = []
    /// Gives Ada data with markers, and fills the parameters of its routes.
    var give: (@Sendable (Story) async throws -> Void)?

    init(
        _ feature: any Feature.Type, stores: [String] = [], idleRoutes: [String] = [],
        give: @escaping @Sendable (Story) async throws -> Void
    ) {
        self.feature = feature
        self.stores = stores
        self.idleRoutes = idleRoutes
        self.give = give
    }

    /// For a feature that keeps and shows no patient data. Its routes are asked all the same.
    init(withoutPatientData feature: any Feature.Type, stores: [String] = []) {
        self.feature = feature
        self.stores = stores
    }

    /// The GET routes that must answer somebody; otherwise they were read in vain.
    var filledRoutes: Set<String> {
        guard give != nil, let provider = feature as? any EndpointProvider.Type else { return [] }
        return Set(provider.endpoints.filter { $0.method == .get }.map(\.pattern))
            .subtracting(idleRoutes)
    }

    /// Every feature, and the routes that every node has. They give their data in this order.
    static let all: [Participant] = [
        .init(FHIREndpoints.self, idleRoutes: ["/api/v1/uploads/{id}"]) {
            try await $0.registerPatients()
        },
        .init(SharingFeature.self, stores: ["stolen-keys"]) { try await $0.share() },
        .init(PatientIdentityFeature.self) { try await $0.registerAtClinic() },
        .init(PortalFeature.self) { try await $0.requestAccess() },
        .init(CareFeature.self, stores: ["clinic-numbers", "clinic-profile", "erased-invoices"]) {
            try await $0.chart()
            try await $0.spendDay()
        },
        .init(OrdersFeature.self) { try await $0.order() },
        .init(CorrectionsFeature.self) { try await $0.requestCorrection() },
        .init(
            AccountsFeature.self,
            idleRoutes: ["/patients/{id}/accounts/patient", "/accounts/{id}/invite"]
        ) { try await $0.inviteGuardian() },
        .init(QuestionnairesFeature.self) { try await $0.answerQuestionnaire() },
        .init(PatientHomeFeature.self) { try await $0.requestRefill() },
        .init(PrescriptionsFeature.self, stores: ["counted-stock", "handed-packs"]) {
            try await $0.prescribe()
        },
        .init(
            InsuranceFeature.self, stores: ["withdrawn-bills", "replaced-decisions"],
            idleRoutes: [
                "/claims/{id}/appeal", "/claims/{id}/confirm", "/claims/{id}/pay",
                "/claims/{id}/secondary", "/claims/{id}/reopen", "/claims/{id}/refund",
            ]
        ) { try await $0.claim() },
        .init(
            PublicHealthFeature.self,
            stores: ["case-register", "notifiable-conditions", "outbreak-alerts"]
        ) { try await $0.reportCases() },
        .init(PeerSupportFeature.self) { try await $0.writeToPeer() },
        .init(SurveysFeature.self, stores: ["surveys"]) { try await $0.getSurveyToken() },
        .init(BreakGlassFeature.self, stores: ["emergencies-opened"]) { try await $0.breakGlass() },
        .init(ReleasesFeature.self) { try await $0.askForRelease() },
        .init(
            InboxFeature.self,
            stores: ["notices", "subscriptions", "notice-mail", "notice-progress"]
        ) {
            try await $0.subscribe()
        },

        .init(IntakeQueueFeature.self, stores: ["intake-candidates"]) {
            try await $0.queueImports()
        },
        .init(SpreadsheetsFeature.self, stores: ["spreadsheet-columns"]) {
            try await $0.importRows()
        },
        .init(
            HL7v2Feature.self,
            stores: ["hl7v2-activity", "hl7v2-cursors", "hl7v2-log", "hl7v2-parked"],
            idleRoutes: [
                "/parked-messages/{id}", "/hl7-messages/{id}", "/api/v1/hl7v2/messages/{id}",
            ]
        ) { try await $0.importMessages() },
        .init(ImagingFeature.self, stores: ["erased-studies"]) { try await $0.storeImages() },
        .init(ClinicalDocumentsFeature.self) { try await $0.importDocuments() },
        .init(DocumentExchangeFeature.self) { try await $0.provideDocuments() },
        .init(SignalsFeature.self) { try await $0.importRecordings() },
        // The Beacon answers only in a study of genetic data, and only with noisy counts.
        .init(GenomesFeature.self, stores: ["beacon"], idleRoutes: ["/api/v1/beacon/g_variants"]) {
            try await $0.storeGenomes()
        },
        .init(DevicesFeature.self) { try await $0.enrolDevices() },

        .init(StudiesFeature.self, stores: ["study-queries"]) { try await $0.openStudy() },
        .init(CohortsFeature.self, stores: ["cohorts"]) { try await $0.countCohort() },
        .init(
            ExtractsFeature.self, stores: ["study-extracts"],
            idleRoutes: ["/api/v1/extract-signers/{id}"]
        ) { try await $0.permitExtracts() },
        .init(TrialsFeature.self, stores: ["trials"]) { try await $0.inviteToTrial() },
        .init(
            ModelsFeature.self, stores: ["models"],
            idleRoutes: ["/api/v1/models/{id}", "/models/{id}"]
        ) { try await $0.askForSecondOpinion() },

        // These show what the others have given.
        .init(
            BulkExportFeature.self, stores: ["export-jobs", "export-lists"],
            idleRoutes: ["/fhir/Group/{id}/$export"]
        ) {
            try await $0.export()
        },
        .init(ViewsFeature.self) { $0.paths += Story.viewPaths },
        .init(FHIROperationsFeature.self) {
            let letter = try await $0.create(
                "Composition",
                #""status":"final","type":{"text":"Letter"},"date":"2024","title":"Letter","#
                    + #""author":[{"display":"Doctor"}],\#($0.subject)"#)
            $0.paths += [
                "/fhir/\(letter)/$document", "/fhir/Composition/$document?id=\(letter)",
                "/fhir/Patient/\($0.ada)/$everything?_count=500",
                "/fhir/Patient/\($0.ada)/$summary",
                "/fhir/Observation/$lastn?patient=\($0.ada)&category=laboratory",
                "/fhir/DocumentReference/$docref?patient=\($0.ada)",
            ]
        },
        .init(ConsoleEndpoints.self, idleRoutes: ["/", "/assets/{name}"]) {
            $0.paths += [
                "/patients?q=Reed", "/patients/\($0.ada)", "/patients/\($0.ada)/timeline",
            ]
        },
        .init(ConsentFeature.self, stores: ["consent-withdrawals"]) {
            $0.paths += [
                "/patients/\($0.ada)/consents", "/api/v1/consents?subject=\($0.ada)",
            ]
        },
        .init(AuditReportsFeature.self, stores: ["access-limits", "insider-report"]) {
            $0.paths += [
                "/patients/\($0.ada)/access", "/patients/\($0.ada)/access/list",
                "/fhir/AuditEvent?patient=\($0.ada)", "/chart-openings/\($0.ada)",
            ]
        },
        .init(ErasureFeature.self, stores: ["erased-patients"]) {
            $0.paths += ["/patients/\($0.ada)/erasure", "/api/v1/erasures/scope?subject=\($0.ada)"]
        },
        .init(
            LedgerEndpoints.self,
            idleRoutes: [
                "/.well-known/did.json", "/api/v1/ledger/{channel}/audit",
                "/api/v1/ledger/{channel}/log/checkpoint/{size}",
                "/api/v1/ledger/{channel}/log/checkpoint/{size}/timestamp",
                "/api/v1/ledger/{channel}/log/consistency",
                "/api/v1/ledger/{channel}/log/inclusion",
                "/api/v1/ledger/{channel}/log/tile/entries/{tile...}",
                "/api/v1/ledger/{channel}/log/tile/{level}/{tile...}",
                "/api/v1/ledger/{channel}/proposals/{id}",
            ]
        ) { try await $0.pointAtLedger() },

        // These store, copy or carry the others' data, which the steps and checks exercise.
        .init(withoutPatientData: PrivateRecordsFeature.self),
        .init(withoutPatientData: MemberCallsFeature.self),
        .init(withoutPatientData: BackupFeature.self, stores: ["restores", "restore-reviews"]),
        .init(withoutPatientData: ReplicasFeature.self),
        .init(
            ReceiversFeature.self, stores: ["receivers", "erasure-receivers"],
            idleRoutes: ["/receivers/{id}"]
        ) { try await $0.connectReceiver() },
        .init(withoutPatientData: ReindexingFeature.self),
        .init(withoutPatientData: BulkImportFeature.self),
        // It has no routes. DICOMNetworkTests hides and erases what it serves.
        .init(withoutPatientData: DICOMNetworkFeature.self, stores: ["dicom-cursors"]),
        // It shows only writes that were made offline. OfflineTests holds and erases some.
        .init(withoutPatientData: OfflineFeature.self, stores: ["revocations"]),
        // Emergency sets need a fourth member. KeyEscrowTests reads and erases them.
        .init(withoutPatientData: KeyEscrowFeature.self),

        .init(withoutPatientData: SignInEndpoints.self),
        .init(withoutPatientData: SampleLoginFeature.self),
        .init(withoutPatientData: DirectoryFeature.self),
        .init(
            AbroadFeature.self, stores: ["copies-abroad", "receipts-abroad"],
            idleRoutes: AbroadFeature.endpoints.map(\.pattern).filter { $0.contains("{") }
        ) { try await $0.travel() },
        .init(withoutPatientData: BridgesFeature.self),
        // It writes only FHIR records, and needs a second network: see CrossBorderTests.
        .init(withoutPatientData: CrossBorderFeature.self),
        .init(withoutPatientData: ChannelsFeature.self, stores: ["channel-keys"]),
        .init(withoutPatientData: GovernanceFeature.self, stores: ["roster"]),
        .init(withoutPatientData: NetworkStatusFeature.self),
        .init(withoutPatientData: SetupFeature.self, stores: ["staff-sign-in"]),
        .init(withoutPatientData: HostingFeature.self),
        .init(withoutPatientData: ProgramsFeature.self),
        .init(
            withoutPatientData: PublicAnchorFeature.self,
            stores: ["anchor-account", "anchor-payments"]),
        .init(FormularyFeature.self) { try await $0.quoteMedicines() },
        .init(withoutPatientData: TerminologyFeature.self),
        .init(withoutPatientData: ProfilesFeature.self, stores: ["packages", "profiles"]),
        .init(withoutPatientData: EPCISFeature.self),
        .init(
            withoutPatientData: SupplyChainFeature.self,
            stores: ["pack-catalogue", "pack-events", "pack-waiting"]),
    ]
}
