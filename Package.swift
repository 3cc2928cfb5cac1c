// swift-tools-version: 6.2
import PackageDescription

let strict: [SwiftSetting] = [
    .treatAllWarnings(as: .error),
    .enableUpcomingFeature("ExistentialAny"),
    .enableUpcomingFeature("MemberImportVisibility"),
    .enableUpcomingFeature("InternalImportsByDefault"),
    // Both builds use the release configuration, and tests look inside.
    .unsafeFlags(["-enable-testing"]),
    // Swift 6.3.1 checks its own optimiser and stops at sound classes with a Mutex in them.
    .unsafeFlags(["-Xfrontend", "-disable-sil-ownership-verifier"]),
    // Otherwise LLVM compiles each specialisation once for every file that uses it.
    .unsafeFlags(
        ["-Xfrontend", "-enable-single-module-llvm-emission"], .when(configuration: .release)),
]

let crypto: Target.Dependency = .product(name: "Crypto", package: "swift-crypto")
let cryptoExtras: Target.Dependency = .product(name: "CryptoExtras", package: "swift-crypto")
let protobuf: Target.Dependency = .product(name: "SwiftProtobuf", package: "swift-protobuf")
let x509: Target.Dependency = .product(name: "X509", package: "swift-certificates")
let asn1: Target.Dependency = .product(name: "SwiftASN1", package: "swift-asn1")
let jwt: Target.Dependency = .product(name: "JWTKit", package: "jwt-kit")
let nioCore: Target.Dependency = .product(name: "NIOCore", package: "swift-nio")
let nioPosix: Target.Dependency = .product(name: "NIOPosix", package: "swift-nio")
let nioHTTP1: Target.Dependency = .product(name: "NIOHTTP1", package: "swift-nio")
let httpTypes: Target.Dependency = .product(name: "HTTPTypes", package: "swift-http-types")
let hummingbird: Target.Dependency = .product(name: "Hummingbird", package: "hummingbird")
let hummingbirdCore: Target.Dependency = .product(name: "HummingbirdCore", package: "hummingbird")
let nioTLS: Target.Dependency = .product(name: "NIOTLS", package: "swift-nio")
let nioSSL: Target.Dependency = .product(name: "NIOSSL", package: "swift-nio-ssl")
let httpClient: Target.Dependency = .product(name: "AsyncHTTPClient", package: "async-http-client")
let lifecycle: Target.Dependency = .product(
    name: "ServiceLifecycle", package: "swift-service-lifecycle")
let signals: Target.Dependency = .product(name: "UnixSignals", package: "swift-service-lifecycle")
let logging: Target.Dependency = .product(name: "Logging", package: "swift-log")
let coreMetrics: Target.Dependency = .product(name: "CoreMetrics", package: "swift-metrics")
let arguments: Target.Dependency = .product(
    name: "ArgumentParser", package: "swift-argument-parser")

let nioHTTPTypes: Target.Dependency = .product(
    name: "NIOHTTPTypesHTTP1", package: "swift-nio-extras")

/// The folders under Sources, from the bottom up. Imports point down only.
enum Layer: String {
    case core = "Core"
    case services = "Services"
    case api = "API"
    case app = "App"
}

/// A target in a layer. It may also import what its dependencies depend on.
func target(
    _ layer: Layer, _ name: String, _ dependencies: [Target.Dependency],
    exclude: [String] = [], settings: [SwiftSetting] = strict
) -> Target {
    .target(
        name: name, dependencies: dependencies, path: "Sources/\(layer.rawValue)/\(name)",
        exclude: exclude, swiftSettings: settings)
}

/// The tests of a target, in the same layer's folder under Tests. They compile far sooner without
/// optimisation.
func tests(_ folder: String, _ name: String, _ dependencies: [Target.Dependency]) -> Target {
    .testTarget(
        name: name, dependencies: dependencies, path: "Tests/\(folder)/\(name)",
        swiftSettings: unoptimised)
}

/// For tests, and for code that runs at a person's pace: it compiles in a quarter of the time. Not
/// for what runs for each request, block or record, or has a benchmark.
///
/// A separate job for the module would expand every `@Test` twice.
let unoptimised = strict + [.unsafeFlags(["-Onone", "-no-emit-module-separately-wmo"])]

/// For code that runs for each request or record, but leaves the work to other targets: it compiles
/// a fifth sooner.
let sizeOptimised = strict + [.unsafeFlags(["-Osize"], .when(configuration: .release))]

/// A folder under Sources/Features/AREA.
struct Feature {
    /// The part of the product that it belongs to.
    enum Area: String {
        case privacy = "Privacy"
        case care = "Care"
        case pharmacy = "Pharmacy"
        case insurance = "Insurance"
        case research = "Research"
        case connectors = "Connectors"
        case fhir = "FHIR"
        case operations = "Operations"
    }

    /// What it may have beside its code.
    enum Part {
        /// `Contract`: a pure target of its own, which offline verifiers link.
        case contract
        /// `Parser`: a pure target of its own, which the fuzzers link.
        case parser
        /// `Assets`: scripts and styles, embedded in the program.
        case assets
        /// `Embedded`: large files, which a C target in `uses` builds into the program.
        case embedded
        /// `Tests/Features/AREA/NAMETests`.
        case tests
    }

    let area: Area
    let name: String
    /// The features that it imports. Its contract and its parser may import those of their kind.
    let uses: [String]
    let parts: Set<Part>
    /// What its tests need beside it and the features that it uses.
    let testsUse: [String]
    /// Of its main target. Contracts and parsers are always optimised.
    let settings: [SwiftSetting]

    init(
        _ area: Area, _ name: String, uses: [String] = [], _ parts: Set<Part> = [],
        testsUse: [String] = [], settings: [SwiftSetting] = sizeOptimised
    ) {
        self.area = area
        self.name = name
        self.uses = uses
        self.parts = parts
        self.testsUse = testsUse
        self.settings = settings
    }

    var folder: String { "Features/\(area.rawValue)" }
    var contract: String? { parts.contains(.contract) ? name + "Contract" : nil }
    var parser: String? { parts.contains(.parser) ? name + "Parser" : nil }

    var targets: [Target] {
        let path = "Sources/\(folder)/\(name)"
        let imports = ["CairnKit"] + uses + [contract, parser].compactMap { $0 }
        let folders: [Part: String] = [
            .contract: "Contract", .parser: "Parser", .embedded: "Embedded",
        ]
        var targets: [Target] = [
            .target(
                name: name, dependencies: imports.map { .target(name: $0) }, path: path,
                exclude: folders.filter { parts.contains($0.key) }.values.sorted(),
                resources: parts.contains(.assets) ? [.embedInCode("Assets")] : nil,
                swiftSettings: settings)
        ]
        if let contract {
            let below = ["Contracts"] + uses.filter { $0.hasSuffix("Contract") || $0 == "Wasm" }
            targets.append(
                .target(
                    name: contract, dependencies: below.map { .target(name: $0) },
                    path: path + "/Contract", swiftSettings: strict))
        }
        if let parser {
            let used = uses.filter { $0.hasSuffix("Parser") || $0 == "CFeatureFiles" }
            let below = ["FHIR", "FHIRXML", "LedgerCore"] + used
            targets.append(
                .target(
                    name: parser, dependencies: below.map { .target(name: $0) },
                    path: path + "/Parser", swiftSettings: strict))
        }
        return targets
    }

    var testTarget: Target? {
        guard parts.contains(.tests) else { return nil }
        let imports = [name, "NodeTestSupport"] + testsUse
        return tests(folder, name + "Tests", imports.map { .target(name: $0) })
    }
}

let features = [
    Feature(
        .privacy, "AuditReports", uses: ["Consent", "Directory", "ReleasesContract"], [.tests],
        testsUse: ["Care", "Genomes", "Insurance", "PatientHome", "Releases", "SampleData"]
    ),
    Feature(
        .privacy, "BreakGlass", [.assets, .tests],
        testsUse: ["DiskTestSupport", "Inbox", "PatientIdentity"],
        settings: unoptimised),
    Feature(
        .privacy, "Consent", uses: ["Directory"], [.assets, .tests],
        testsUse: ["Backup", "Inbox", "Releases"]),
    Feature(
        .privacy, "Erasure", [.tests],
        testsUse: ["Backup", "Inbox", "Insurance", "PatientIdentity", "Prescriptions"]),
    Feature(
        .privacy, "Portal",
        uses: [
            "AuditReports", "Consent", "Directory", "FHIROperations", "PatientIdentity", "Releases",
            "ReleasesContract", "Sharing",
        ], [.assets], settings: unoptimised),
    Feature(.privacy, "Receivers", uses: ["Erasure"], settings: unoptimised),
    Feature(
        .privacy, "Releases", uses: ["Directory"], [.contract, .assets, .tests],
        testsUse: ["Inbox"], settings: unoptimised),
    Feature(
        .privacy, "Sharing", uses: ["BreakGlass", "Consent", "Directory", "Erasure"], [.tests],
        testsUse: [
            "Accounts", "KeyEscrow", "Orders", "PatientHome", "Releases", "Setup", "Spreadsheets",
        ]),
    Feature(
        .care, "Care",
        uses: [
            "ClaimRules", "Directory", "Formulary", "Orders", "PatientIdentity", "Portal",
            "Prescriptions", "Sharing", "Terminology",
        ],
        [.assets, .tests], testsUse: ["Corrections", "Governance", "Insurance", "PatientHome"]),
    Feature(
        .care, "Corrections", uses: ["Consent", "Erasure", "Orders", "Sharing"],
        settings: unoptimised),
    Feature(.care, "Directory", [.tests], settings: unoptimised),
    Feature(
        .care, "Inbox", uses: ["BreakGlass", "Consent", "Erasure"], [.tests],
        testsUse: ["AuditReports", "Backup", "Receivers", "Terminology"]),
    Feature(
        .care, "Orders", uses: ["Directory", "Terminology"], [.assets, .tests],
        testsUse: ["Care", "Corrections", "HL7v2", "Insurance", "IntakeQueue", "PatientHome"]),
    Feature(
        .care, "Abroad",
        uses: [
            "Bridges", "BridgesContract", "Channels", "ChannelsContract", "Consent", "Erasure",
            "FHIROperations", "Portal", "Sharing",
        ], [.assets, .tests],
        testsUse: ["Backup", "ChannelTestSupport", "Corrections", "PatientHome"],
        settings: unoptimised),
    Feature(
        .care, "PatientHome", uses: ["FHIROperations", "Inbox", "Portal", "Prescriptions"],
        [.assets, .tests], testsUse: ["Orders"], settings: unoptimised),
    Feature(
        .care, "PatientIdentity", uses: ["Consent"], [.assets, .tests], testsUse: ["SampleData"]),
    Feature(
        .care, "Questionnaires", uses: ["Orders", "Profiles", "Terminology"], [.assets, .tests],
        testsUse: ["Care", "Corrections", "Insurance", "PatientHome"],
        settings: unoptimised),
    Feature(
        .pharmacy, "CrossBorder",
        uses: [
            "Bridges", "BridgesContract", "Insurance", "Prescriptions", "PrescriptionsContract",
            "SupplyChain", "SupplyChainContract",
        ],
        [.contract, .tests], testsUse: ["AuditReports", "ChannelTestSupport", "Inbox"],
        settings: unoptimised),
    Feature(.pharmacy, "EPCIS", [.tests]),
    Feature(
        .pharmacy, "Formulary", uses: ["SpreadsheetsParser", "Terminology"], [.assets, .tests],
        testsUse: ["Care", "Insurance"]),
    Feature(
        .pharmacy, "Prescriptions",
        uses: [
            "Erasure", "Formulary", "Portal", "Sharing", "SupplyChain", "SupplyChainContract",
            "Terminology",
        ],
        [.contract, .assets, .tests],
        testsUse: [
            "Care", "Corrections", "Genomes", "HL7v2", "Insurance", "IntakeQueue", "PatientHome",
            "StandardContracts",
        ]),
    Feature(
        .pharmacy, "SupplyChain", uses: ["Channels", "ChannelsContract", "EPCIS"],
        [.contract, .assets, .tests],
        testsUse: ["ChannelTestSupport", "LocalEtcd", "PatientHome", "StandardContracts"]),
    Feature(.insurance, "ClaimRules"),
    Feature(
        .insurance, "Insurance", uses: ["ClaimRules", "Erasure", "Sharing"],
        [.contract, .assets, .tests], testsUse: ["PatientHome", "StandardContracts"]),
    Feature(
        .research, "Cohorts", uses: ["Studies", "Terminology"], [.assets, .tests], settings: strict),
    Feature(.research, "Extracts", uses: ["Studies", "Views"], [.tests]),
    Feature(
        .research, "Genomes", uses: ["ChildProcess", "Cohorts", "Studies"], [.assets, .tests],
        testsUse: ["IntakeQueue"]),
    Feature(
        .research, "Models", uses: ["Cohorts", "Studies"], [.assets, .tests],
        testsUse: ["PatientIdentity"]),
    Feature(
        .research, "PeerSupport", uses: ["AuditReports"], [.assets, .tests],
        testsUse: ["Backup", "Corrections", "PatientHome", "Trials"],
        settings: unoptimised),
    Feature(
        .research, "PublicHealth", uses: ["Sharing"], [.assets, .tests],
        testsUse: ["Backup", "PatientHome", "PeerSupport"]),
    Feature(
        .research, "Studies", uses: ["AuditReports", "Consent", "Directory"],
        [.contract, .assets, .tests], testsUse: ["StandardContracts"]),
    Feature(
        .research, "Surveys", uses: ["CBlinding"], [.assets, .tests], testsUse: ["Backup"],
        settings: unoptimised),
    Feature(
        .research, "Trials", uses: ["Cohorts", "Studies"], [.assets, .tests],
        testsUse: ["PatientHome"], settings: unoptimised),
    Feature(
        .connectors, "ClinicalDocuments", [.parser, .assets, .tests],
        testsUse: ["Corrections", "DocumentExchange", "IntakeQueue"]),
    Feature(
        .connectors, "DICOMNetwork", uses: ["CDCMTK", "Imaging", "Orders"], [.tests],
        testsUse: ["AuditReports", "HL7v2", "IntakeQueue", "LocalEtcd", "Offline", "Receivers"],
        settings: unoptimised),
    Feature(
        .connectors, "Devices", [.parser, .assets, .tests],
        testsUse: ["LocalEtcd", "Offline", "PatientHome"],
        settings: strict),
    Feature(
        .connectors, "DocumentExchange",
        uses: ["ClinicalDocuments", "ClinicalDocumentsParser", "ImagingParser", "PatientIdentity"],
        [.parser, .tests], testsUse: ["IntakeQueue", "Receivers"], settings: unoptimised),
    Feature(
        .connectors, "HL7v2", uses: ["CFeatureFiles", "Imaging", "PatientIdentity"],
        [.parser, .embedded, .tests],
        testsUse: ["Corrections", "IntakeQueue", "Offline", "PatientHome", "Receivers"]),
    Feature(
        .connectors, "Imaging", uses: ["ChildProcess"], [.parser, .assets, .tests],
        testsUse: ["AuditReports", "Corrections", "IntakeQueue", "Models"]),
    Feature(
        .connectors, "IntakeQueue", uses: ["Erasure", "PatientIdentity"], [.tests],
        testsUse: [
            "Corrections", "DocumentExchange", "Genomes", "HL7v2", "PatientHome", "Signals",
            "Spreadsheets",
        ],
        settings: unoptimised),
    Feature(
        .connectors, "Signals", [.parser, .assets, .tests],
        testsUse: ["AuditReports", "IntakeQueue"]),
    Feature(
        .connectors, "Spreadsheets", uses: ["CFeatureFiles", "ChildProcess", "IntakeQueue"],
        [.parser, .embedded, .tests], settings: unoptimised),
    Feature(.fhir, "BulkExport"),
    Feature(.fhir, "BulkImport", settings: unoptimised),
    Feature(
        .fhir, "FHIROperations", [.tests],
        testsUse: ["BulkExport", "Care", "Insurance", "IntakeQueue", "PatientHome", "Views"]),
    Feature(
        .fhir, "Profiles", uses: ["Terminology"], [.embedded, .tests],
        testsUse: ["AdminCLI", "FHIROperations", "LocalEtcd", "Replicas"], settings: strict),
    Feature(.fhir, "Reindexing", settings: unoptimised),
    Feature(
        .fhir, "Terminology", uses: ["CFeatureFiles"], [.assets, .embedded, .tests],
        testsUse: ["Care", "Insurance", "Profiles"]),
    Feature(.fhir, "Views", [.tests], testsUse: ["AuditReports"], settings: strict),
    Feature(
        .operations, "Accounts", uses: ["Governance", "PatientIdentity", "Portal"], [.assets],
        settings: unoptimised),
    Feature(
        .operations, "Backup", uses: ["Erasure", "S3Backend"], [.tests],
        testsUse: [
            "Accounts", "ChannelTestSupport", "Channels", "Devices", "HL7v2", "IntakeQueue",
            "LocalEtcd", "Replicas",
        ]),
    Feature(
        .operations, "Bridges", uses: ["Channels", "ChannelsContract"], [.contract, .tests],
        testsUse: ["ChannelTestSupport", "StandardContracts"],
        settings: unoptimised),
    Feature(
        .operations, "Channels", [.contract, .tests],
        testsUse: [
            "AdminCLI", "ChannelTestSupport", "Governance", "LocalEtcd", "NetworkStatus",
            "Replicas", "SupplyChain",
        ], settings: unoptimised),
    Feature(.operations, "Governance", [.assets], settings: unoptimised),
    Feature(
        .operations, "Hosting", uses: ["Backup", "ChildProcess", "NetworkStatus"],
        settings: unoptimised),
    Feature(
        .operations, "KeyEscrow", uses: ["Backup", "BreakGlass", "Sharing"], [.tests],
        settings: unoptimised),
    Feature(.operations, "NetworkStatus", [.tests], settings: unoptimised),
    Feature(
        .operations, "Offline", uses: ["Consent", "Erasure"], [.assets, .tests],
        testsUse: [
            "Accounts", "Care", "ChannelTestSupport", "Insurance", "LocalEtcd", "Programs", "Setup",
        ],
        settings: unoptimised),
    Feature(
        .operations, "Programs", uses: ["CFeatureFiles", "Wasm"],
        [.contract, .assets, .embedded, .tests],
        testsUse: ["ChannelTestSupport", "Channels", "ChildProcess", "StandardContracts"],
        settings: unoptimised),
    Feature(
        .operations, "PublicAnchor",
        uses: ["CEthereum", "CFeatureFiles", "Genomes", "Insurance", "Studies"],
        [.embedded, .tests], testsUse: ["RecordsCLI"],
        settings: unoptimised),
    Feature(.operations, "Replicas", uses: ["Erasure"]),
    Feature(.operations, "SampleLogin", [.assets], settings: unoptimised),
    Feature(
        .operations, "Setup",
        uses: ["Backup", "CTimex", "ChildProcess", "Erasure", "Inbox", "Terminology"],
        [.assets], settings: unoptimised),
]

let system: [Target] = [
    .systemLibrary(name: "CRocksDB", path: "Sources/System/CRocksDB"),
    .systemLibrary(name: "CISAL", path: "Sources/System/CISAL"),
    .systemLibrary(name: "CBlinding", path: "Sources/System/CBlinding"),
    .systemLibrary(name: "CEthereum", path: "Sources/System/CEthereum"),
    .systemLibrary(name: "CGFShare", path: "Sources/System/CGFShare"),
    .systemLibrary(name: "CQREncode", path: "Sources/System/CQREncode"),
    .systemLibrary(name: "CLibXML2", path: "Sources/System/CLibXML2", pkgConfig: "libxml-2.0"),
    .systemLibrary(name: "CSQLite", path: "Sources/System/CSQLite"),
    .systemLibrary(name: "CTimex", path: "Sources/System/CTimex"),
    .systemLibrary(name: "CZlib", path: "Sources/System/CZlib"),
    .systemLibrary(name: "CZstd", path: "Sources/System/CZstd"),
    .target(
        name: "CMalloc", path: "Sources/System/CMalloc",
        linkerSettings: [.linkedLibrary("jemalloc")]),
    .target(
        name: "CSealedVFS", path: "Sources/System/CSealedVFS",
        linkerSettings: [.linkedLibrary("sqlite3")]),
    .target(name: "CSandbox", path: "Sources/System/CSandbox"),
    // These four embed files with #embed. `.embedInCode` takes 0.1 to 0.2 s a kilobyte to compile.
    .target(name: "CConsoleAssets", path: "Sources/System/CConsoleAssets"),
    .target(name: "CFHIRTables", path: "Sources/System/CFHIRTables"),
    .target(name: "CFeatureFiles", path: "Sources/System/CFeatureFiles"),
    .target(name: "CCatalogs", path: "Sources/System/CCatalogs", exclude: ["po"]),
    .target(name: "CWasmtime", path: "Sources/System/CWasmtime"),
    .target(name: "CPKCS11", path: "Sources/System/CPKCS11"),
    .target(
        name: "CDCMTK", path: "Sources/System/CDCMTK",
        linkerSettings: ["dcmnet", "dcmdata", "oflog", "ofstd"].map { .linkedLibrary($0) }),
]

let core: [Target] = [
    target(.core, "CivilTime", []),
    target(.core, "FHIR", ["CFHIRTables", "CivilTime"], exclude: ["Embedded"]),
    target(.core, "FHIRXML", ["CLibXML2", "FHIR"]),
    target(.core, "FHIRPath", ["FHIR"], exclude: ["Embedded"]),
    target(.core, "Localization", ["CCatalogs", "CivilTime", "FHIR"], settings: sizeOptimised),
    target(.core, "QRCodes", ["CQREncode"], settings: unoptimised),
    target(.core, "Compression", ["CZstd"]),
    target(.core, "ErasureCoding", ["CISAL"]),
    target(.core, "Threads", [nioCore, nioPosix]),
    target(.core, "ChildProcess", ["CSandbox", nioPosix]),
    target(.core, "KeyValue", ["CRocksDB"]),
    target(.core, "LedgerCore", [crypto, protobuf]),
    target(.core, "Ordering", []),
    target(.core, "Outbound", ["Identity", httpClient, nioCore, nioHTTP1, nioPosix, nioSSL]),
    target(.core, "Etcd", ["Ordering", "Outbound"]),
    target(.core, "EtcdOrdering", ["Etcd", "LedgerCore"]),
    target(.core, "SampleData", ["FHIR", "LedgerCore"]),
    target(.core, "ChainStore", ["KeyValue", "LedgerCore"]),
    target(.core, "Contracts", ["CivilTime", "LedgerCore"]),
    target(
        .core, "Identity",
        ["CPKCS11", "CivilTime", "LedgerCore", asn1, cryptoExtras, httpTypes, jwt, x509]),
    target(.core, "Wasm", ["CWasmtime", "Contracts"]),
    target(.core, "VaultJournal", ["LedgerCore"]),
    target(
        .core, "Vault",
        [
            "CivilTime", "Compression", "ErasureCoding", "KeyValue", "Ordering", "Threads",
            "VaultJournal",
        ]),
    target(.core, "BackendHTTP", ["Outbound", "Vault"]),
    target(.core, "S3Backend", ["BackendHTTP", "FHIRXML"]),
    target(.core, "IPFSBackend", ["BackendHTTP"], settings: sizeOptimised),
    target(.core, "SQLite", ["CSQLite"]),
    target(
        .core, "SearchIndex", ["CSealedVFS", "ChainStore", "CivilTime", "Compression", "SQLite"]),
    target(.core, "FHIRSearch", ["FHIRPath", "SearchIndex"]),
    target(.core, "VaultSharing", ["CGFShare", "Vault"]),
    target(
        .core, "StandardContracts",
        ["Contracts"] + features.compactMap(\.contract).map { .target(name: $0) }),
    target(.core, "ClientKit", ["Contracts", "FHIR", "Outbound"]),
]

let services: [Target] = [
    target(
        .services, "NodeSupport",
        ["Contracts", "FHIR", "IPFSBackend", "Identity", "Ordering", "S3Backend"]),
    target(.services, "LedgerRuntime", ["ChainStore", "Etcd", "NodeSupport", "SearchIndex"]),
    target(.services, "Replication", ["EtcdOrdering", "LedgerRuntime"]),
    target(.services, "RecordStore", ["FHIRSearch", "Replication", "VaultSharing"]),
    target(.services, "AccessAudit", ["RecordStore"]),
    target(.services, "AccessPolicy", ["AccessAudit"]),
    target(
        .services, "ClinicalModel", ["AccessPolicy", "FHIRPath", "Localization"],
        settings: sizeOptimised),
    target(.services, "OfflineWrites", ["RecordStore"]),
    target(.services, "Proofs", ["AccessAudit", "OfflineWrites"], settings: sizeOptimised),
    target(.services, "FeatureKit", ["AccessPolicy", "Proofs"]),
    target(.services, "MemberCalls", ["FeatureKit"]),
    target(.services, "Notifications", ["FeatureKit"], settings: sizeOptimised),
    target(.services, "Intake", ["FeatureKit"]),
]

let api: [Target] = [
    target(
        .api, "ConsoleAssets", ["LedgerCore", httpTypes, hummingbird],
        exclude: ["Assets"], settings: unoptimised),
    target(.api, "CLIKit", ["ClientKit", "FeatureKit", arguments], settings: sizeOptimised),
    target(
        .api, "HTTPKit",
        [
            "CZlib", "FHIRXML", "FeatureKit", coreMetrics, hummingbird, hummingbirdCore, logging,
            nioHTTPTypes,
        ]),
    target(
        .api, "ConsoleKit", ["ClinicalModel", "ConsoleAssets", "FHIRAPI", "QRCodes"],
        settings: sizeOptimised),
    target(.api, "FHIRAPI", ["HTTPKit"]),
    target(.api, "LedgerAPI", ["HTTPKit"], settings: sizeOptimised),
    target(.api, "PeerAPI", ["HTTPKit", "MemberCalls", lifecycle, nioSSL, nioTLS]),
    target(
        .api, "RecordsCLI", ["CLIKit", "CZlib", "FHIRPath", "FHIRXML"], settings: sizeOptimised),
    target(.api, "AdminCLI", ["QRCodes", "RecordsCLI"], settings: unoptimised),
    target(.api, "SignIn", ["ConsoleKit"], settings: unoptimised),
    target(
        .api, "CairnKit", ["CLIKit", "Intake", "LedgerAPI", "Notifications", "PeerAPI", "SignIn"]),
    target(.api, "Console", ["CConsoleAssets", "LedgerAPI", "SignIn"], settings: sizeOptimised),
    target(.api, "Gateway", ["Console", lifecycle]),
    target(.api, "NodeHost", ["CMalloc", "CairnKit"]),
]

let app: [Target] = [
    target(.app, "CairnClient", ["ClientKit", "StandardContracts"]),
    target(.app, "LocalEtcd", ["ChildProcess", "Identity"], settings: unoptimised),
    target(
        .app, "Demo",
        [
            "CLIKit", "Devices", "HL7v2", "ImagingParser", "LocalEtcd", "SampleData", "SampleLogin",
            "BridgesContract", "ProgramsContract", signals,
        ],
        exclude: ["Embedded"], settings: unoptimised),
    target(
        .app, "CairnServer",
        ["Gateway", "NodeHost", signals] + features.map { .target(name: $0.name) }),
    target(.app, "Bench", ["CairnServer", "LocalEtcd", "SampleData"]),
    .executableTarget(
        name: "cairn", dependencies: ["AdminCLI", "Bench", "Demo"], path: "Sources/App/cairn",
        swiftSettings: strict),
]

/// Delays a test target that does not import it. The targets above Replication compile one after
/// the other, and would leave the other cores idle.
let compiledLate: Target.Dependency = "Replication"

/// A product of each package that is listed only to bound its version, or SwiftPM would warn that
/// it is unused. The condition keeps them from being compiled for this. Only a test target names
/// them, so the bounds do not reach packages that depend on Cairn.
let indirect: [Target.Dependency] = [
    ("Algorithms", "swift-algorithms"), ("AsyncAlgorithms", "swift-async-algorithms"),
    ("Atomics", "swift-atomics"), ("DequeModule", "swift-collections"),
    ("Configuration", "swift-configuration"), ("Tracing", "swift-distributed-tracing"),
    ("RawStructuredFieldValues", "swift-http-structured-headers"), ("NIOHTTP2", "swift-nio-http2"),
    ("NIOTransportServices", "swift-nio-transport-services"), ("RealModule", "swift-numerics"),
    ("ServiceContextModule", "swift-service-context"), ("SystemPackage", "swift-system"),
].map { .product(name: $0, package: $1, condition: .when(platforms: [.windows])) }

let testing: [Target] = [
    // Seeds, long versions, shared data, an authenticator: what tests have in common.
    .target(
        name: "TestSupport", dependencies: ["LedgerCore"], path: "Tests/TestSupport",
        swiftSettings: strict),
    // A disk in memory that crashes, fills up and rots.
    .target(
        name: "DiskTestSupport", dependencies: ["ChainStore"], path: "Tests/DiskTestSupport",
        swiftSettings: strict),
    // Nodes in the tests' own process, with the privacy features and those that a suite adds.
    .target(
        name: "NodeTestSupport",
        dependencies: ["Gateway", "NodeHost", "Reindexing", "Sharing", "TestSupport"],
        path: "Tests/NodeTestSupport", swiftSettings: unoptimised),
    // Private channels and bridges between those nodes.
    .target(
        name: "ChannelTestSupport", dependencies: ["BridgesContract", "NodeTestSupport"],
        path: "Tests/ChannelTestSupport", swiftSettings: unoptimised),
    // Chain, state and pipeline on simulated machines: a program, for it runs a million seeds.
    .executableTarget(
        name: "cairn-sim",
        dependencies: ["DiskTestSupport", "RecordStore", "StandardContracts", "TestSupport"],
        path: "Tests/Simulation",
        swiftSettings: strict),
    // The micro-benchmarks: Benchmarks/run.sh.
    .executableTarget(
        name: "cairn-micro",
        dependencies: ["CMalloc", "ClientKit", "FHIRSearch", "StandardContracts", "Vault"],
        path: "Benchmarks/Micro", swiftSettings: strict),
    // What the fuzzers call: Tests/Fuzzing is a package that builds these with libFuzzer.
    .target(
        name: "FuzzEntries",
        dependencies: ["ClientKit", "S3Backend", "StandardContracts"]
            + features.compactMap(\.parser).map { .target(name: $0) },
        path: "Tests/Fuzzing/Entries", swiftSettings: unoptimised),

    tests("Core", "ClientKitTests", ["RecordsCLI", "StandardContracts", "TestSupport"]),
    tests("Core", "ChildProcessTests", ["ChildProcess"]),
    tests("Core", "CivilTimeTests", ["CivilTime"]),
    tests("Core", "ContractsTests", ["StandardContracts", "TestSupport", compiledLate]),
    tests("Core", "FHIRTests", ["FHIRSearch", "TestSupport"]),
    tests("Core", "FHIRXMLTests", ["FHIRXML", "TestSupport"]),
    tests("Core", "FHIRPathTests", ["FHIRPath", "FHIRXML", "TestSupport"]),
    tests("Core", "FHIRSearchTests", ["FHIRSearch", "TestSupport"]),
    tests("Core", "IdentityTests", ["Identity", "TestSupport", compiledLate]),
    tests("Core", "KeyValueTests", ["KeyValue", "TestSupport"]),
    tests("Core", "LedgerCoreTests", ["TestSupport", compiledLate]),
    tests("Core", "OrderingTests", ["Ordering"]),
    tests("Core", "SampleDataTests", ["FHIR", "SampleData", "TestSupport"]),
    tests("Core", "StorageTests", ["DiskTestSupport", "SearchIndex", "TestSupport"]),
    tests(
        "Core", "VaultTests",
        ["IPFSBackend", "S3Backend", "TestSupport", "VaultSharing", cryptoExtras]),
    tests(
        "Services", "NodeTests",
        [
            "AdminCLI", "CairnServer", "DiskTestSupport", "LocalEtcd", "NodeTestSupport",
            "SampleData",
            "StandardContracts",
        ]),
    tests(
        "Features/Privacy", "PromiseTests",
        ["AdminCLI", "CairnServer", "ChannelTestSupport", "LocalEtcd"]),
    tests("App", "CommandLineTests", ["TestSupport", "cairn"]),
    tests("API", "GatewayTests", ["CairnServer", "NodeTestSupport", "StandardContracts"]),
    tests("App", "SystemTests", ["CairnServer", "LocalEtcd", "StandardContracts", "TestSupport"]),
    // Run cairn-sim, which lies beside them.
    .testTarget(name: "SimulationTests", dependencies: ["TestSupport"], swiftSettings: unoptimised),
    .testTarget(
        name: "FuzzingTests", dependencies: ["TestSupport", "FuzzEntries"],
        swiftSettings: unoptimised),
]

let tidyTests = Target.testTarget(name: "TidyTests", dependencies: indirect, swiftSettings: strict)

/// The test targets that `make run` or `make check` asks for, since SwiftPM builds and links all
/// that it knows as one product. Without the variable it knows all.
let wantedTests = Context.environment["CAIRN_TEST_TARGETS"]?.split(separator: " ")

let wanted = (testing + features.compactMap(\.testTarget)).filter { target in
    !target.isTest || wantedTests?.contains(target.name[...]) ?? true
}

/// Gives make's builds the entry point in Tests/Runner. `swift test` must not find it, or it would
/// run no test.
let runner: [Target] =
    Context.environment["CAIRN_TEST_RUNNER"] == nil
    ? [] : [.testTarget(name: "RunnerTests", path: "Tests/Runner/RunnerTests")]

/// A package on GitHub, from the tested version up to its last patch release.
func tested(
    _ repository: String, _ version: Version, traits: Set<Package.Dependency.Trait> = [.defaults]
) -> Package.Dependency {
    .package(url: "https://github.com/" + repository, .upToNextMinor(from: version), traits: traits)
}

/// Adds to each target what its dependencies depend on. SwiftPM compiles a target again only when
/// a direct dependency changes, so after a struct has grown further down, the code above would keep
/// its old layout and crash.
func listingIndirectDependencies(_ targets: [Target]) -> [Target] {
    let direct = Dictionary(uniqueKeysWithValues: targets.map { ($0.name, $0.dependencies) })
    for target in targets {
        var listed = Set<String>()
        var waiting = target.dependencies
        target.dependencies = []
        while let dependency = waiting.popLast() {
            guard listed.insert(dependency.name).inserted else { continue }
            target.dependencies.append(dependency)
            waiting += direct[dependency.name] ?? []
        }
    }
    return targets
}

extension Target.Dependency {
    var name: String {
        switch self {
        case .targetItem(let name, _), .byNameItem(let name, _), .productItem(let name, _, _, _):
            name
        @unknown default: "\(self)"
        }
    }
}

let package = Package(
    name: "cairn",
    products: [
        .executable(name: "cairn", targets: ["cairn"]),
        .library(name: "CairnClient", targets: ["CairnClient"]),
        .library(name: "FHIR", targets: ["FHIR"]),
    ],
    // No traits: SwiftPM passes several in random order, and so recompiles after each new plan.
    dependencies: [
        tested("apple/swift-crypto", "4.5.2"),
        tested("apple/swift-certificates", "1.21.1"),
        tested("apple/swift-asn1", "1.7.4"),
        tested("apple/swift-nio", "2.101.2"),
        tested("apple/swift-nio-extras", "1.35.2"),
        tested("apple/swift-nio-ssl", "2.37.6"),
        tested("apple/swift-protobuf", "1.39.0", traits: []),
        tested("apple/swift-argument-parser", "1.8.2"),
        tested("apple/swift-log", "1.16.2"),
        tested("apple/swift-metrics", "2.13.0"),
        tested("apple/swift-http-types", "1.8.0"),
        tested("hummingbird-project/hummingbird", "2.28.1", traits: []),
        tested("swift-server/async-http-client", "1.37.0"),
        tested("swift-server/swift-service-lifecycle", "2.13.0"),
        tested("vapor/jwt-kit", "5.7.1"),
        // What those depend on; see `indirect`.
        tested("apple/swift-algorithms", "1.2.1"),
        tested("apple/swift-async-algorithms", "1.1.4"),
        tested("apple/swift-atomics", "1.3.0"),
        tested("apple/swift-collections", "1.6.0"),
        tested("apple/swift-configuration", "1.4.0", traits: []),
        tested("apple/swift-distributed-tracing", "1.7.3"),
        tested("apple/swift-http-structured-headers", "1.7.0"),
        tested("apple/swift-nio-http2", "1.46.0"),
        tested("apple/swift-nio-transport-services", "1.28.0"),
        tested("apple/swift-numerics", "1.1.1"),
        tested("apple/swift-service-context", "1.5.1"),
        tested("apple/swift-system", "1.8.1"),
    ],
    targets: listingIndirectDependencies(
        system + core + services + api + features.flatMap(\.targets) + app + wanted + [tidyTests]
            + runner),
    cxxLanguageStandard: .cxx17
)
