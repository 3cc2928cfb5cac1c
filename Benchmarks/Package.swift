// swift-tools-version: 6.2
import PackageDescription

// The main package's sources are reached by a link that run.sh makes: what they share is
// `package`, so the measurements must be built in one package with them. The package above does not
// know of this one, and `make test` builds none of it.
let sources = ".build-sources/"

let strict: [SwiftSetting] = [
    .treatAllWarnings(as: .error),
    .enableUpcomingFeature("ExistentialAny"),
    .enableUpcomingFeature("MemberImportVisibility"),
    .enableUpcomingFeature("InternalImportsByDefault"),
    .unsafeFlags(["-enable-testing"]),
    .unsafeFlags(["-Xfrontend", "-disable-sil-ownership-verifier"]),
]

let crypto: Target.Dependency = .product(name: "Crypto", package: "swift-crypto")
let cryptoExtras: Target.Dependency = .product(name: "CryptoExtras", package: "swift-crypto")
let protobuf: Target.Dependency = .product(name: "SwiftProtobuf", package: "swift-protobuf")
let x509: Target.Dependency = .product(name: "X509", package: "swift-certificates")
let asn1: Target.Dependency = .product(name: "SwiftASN1", package: "swift-asn1")
let jwt: Target.Dependency = .product(name: "JWTKit", package: "jwt-kit")
let httpTypes: Target.Dependency = .product(name: "HTTPTypes", package: "swift-http-types")
let nioCore: Target.Dependency = .product(name: "NIOCore", package: "swift-nio")
let nioPosix: Target.Dependency = .product(name: "NIOPosix", package: "swift-nio")

/// A target of the main package, with the same settings.
func shared(
    _ name: String, _ dependencies: [Target.Dependency], path: String? = nil, exclude: [String] = []
) -> Target {
    .target(
        name: name, dependencies: dependencies, path: sources + (path ?? "Core/\(name)"),
        exclude: exclude, swiftSettings: strict)
}

/// A package on GitHub, from the tested version up to its last patch release.
func tested(
    _ repository: String, _ version: Version, traits: Set<Package.Dependency.Trait> = [.defaults]
) -> Package.Dependency {
    .package(url: "https://github.com/" + repository, .upToNextMinor(from: version), traits: traits)
}

let package = Package(
    name: "cairn",
    dependencies: [
        tested("apple/swift-crypto", "4.5.2"),
        tested("apple/swift-certificates", "1.21.1"),
        tested("apple/swift-asn1", "1.7.4"),
        tested("apple/swift-nio", "2.101.2"),
        tested("apple/swift-protobuf", "1.39.0", traits: []),
        tested("apple/swift-http-types", "1.8.0"),
        tested("vapor/jwt-kit", "5.7.1"),
    ],
    targets: [
        .systemLibrary(name: "CRocksDB", path: sources + "System/CRocksDB"),
        .systemLibrary(name: "CISAL", path: sources + "System/CISAL"),
        .systemLibrary(name: "CZstd", path: sources + "System/CZstd"),
        .target(
            name: "CMalloc", path: sources + "System/CMalloc",
            linkerSettings: [.linkedLibrary("jemalloc")]),
        shared("LedgerCore", [crypto, protobuf]),
        shared("CivilTime", []),
        shared("Contracts", ["CivilTime", "LedgerCore", protobuf]),
        shared(
            "ReleasesContract", ["LedgerCore", "Contracts", protobuf],
            path: "Features/Privacy/Releases/Contract"),
        shared(
            "SupplyChainContract", ["ChannelsContract"],
            path: "Features/Pharmacy/SupplyChain/Contract"),
        shared(
            "PrescriptionsContract", ["SupplyChainContract"],
            path: "Features/Pharmacy/Prescriptions/Contract"),
        shared("InsuranceContract", ["Contracts"], path: "Features/Insurance/Insurance/Contract"),
        shared("StudiesContract", ["Contracts"], path: "Features/Research/Studies/Contract"),
        shared("ChannelsContract", ["Contracts"], path: "Features/Operations/Channels/Contract"),
        shared(
            "BridgesContract", ["ChannelsContract"], path: "Features/Operations/Bridges/Contract"),
        .target(name: "CWasmtime", path: sources + "System/CWasmtime"),
        shared("Wasm", ["CWasmtime", "Contracts"]),
        shared(
            "CrossBorderContract", ["BridgesContract", "PrescriptionsContract"],
            path: "Features/Pharmacy/CrossBorder/Contract"),
        shared("ProgramsContract", ["Wasm"], path: "Features/Operations/Programs/Contract"),
        shared(
            "StandardContracts",
            [
                "BridgesContract", "CrossBorderContract", "InsuranceContract",
                "PrescriptionsContract", "ProgramsContract",
                "ReleasesContract", "StudiesContract",
            ]),
        .target(name: "CFHIRTables", path: sources + "System/CFHIRTables"),
        shared("FHIR", ["CFHIRTables", "CivilTime"], exclude: ["Embedded"]),
        shared("FHIRPath", ["CFHIRTables", "FHIR"], exclude: ["Embedded"]),
        shared("Compression", ["CZstd"]),
        shared("Threads", [nioCore, nioPosix]),
        shared("KeyValue", ["CRocksDB"]),
        shared("ChainStore", ["KeyValue", "LedgerCore"]),
        .target(
            name: "CSealedVFS", path: sources + "System/CSealedVFS",
            linkerSettings: [.linkedLibrary("sqlite3")]),
        .systemLibrary(name: "CSQLite", path: sources + "System/CSQLite"),
        shared("SQLite", ["CSQLite"]),
        shared("SearchIndex", ["CSealedVFS", "ChainStore", "CivilTime", "SQLite"]),
        shared("FHIRSearch", ["FHIRPath", "SearchIndex"]),
        shared("Ordering", []),
        shared("VaultJournal", ["LedgerCore"]),
        shared(
            "Vault",
            [
                "LedgerCore", "KeyValue", "Compression", "CISAL", "CivilTime", "Threads",
                "Ordering", "VaultJournal", crypto, protobuf,
            ]),
        .target(name: "CPKCS11", path: sources + "System/CPKCS11"),
        shared(
            "Identity",
            [
                "CivilTime", "LedgerCore", "CPKCS11", crypto, cryptoExtras, x509, asn1, jwt,
                httpTypes,
            ]),
        // The verifier of proofs alone: the rest of that target speaks HTTP.
        shared(
            "CairnClient",
            ["LedgerCore", "Contracts", "StandardContracts", "Identity", "FHIR", crypto],
            path: "Core/CairnClient/Proof"),
        .executableTarget(
            name: "Micro",
            dependencies: [
                "LedgerCore", "Contracts", "StandardContracts", "FHIR", "Vault", "Identity",
                "CairnClient", "CMalloc", "FHIRSearch",
                crypto, protobuf,
            ],
            path: "Micro", swiftSettings: strict),
    ]
)
