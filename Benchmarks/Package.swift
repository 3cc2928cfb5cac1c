// swift-tools-version: 6.2
import PackageDescription

// The rooms are the house's own sources, reached by a link that run.sh makes: what they share is
// `package`, so the measurements must be built in one package with them. The package above does not
// know of this one, and `make test` builds none of it.
let rooms = ".build-sources/"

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
let httpClient: Target.Dependency = .product(name: "AsyncHTTPClient", package: "async-http-client")
let nioCore: Target.Dependency = .product(name: "NIOCore", package: "swift-nio")
let nioPosix: Target.Dependency = .product(name: "NIOPosix", package: "swift-nio")
let nioHTTP1: Target.Dependency = .product(name: "NIOHTTP1", package: "swift-nio")

/// A target of the house, with the settings that it has there.
func room(_ name: String, _ dependencies: [Target.Dependency], path: String? = nil) -> Target {
    .target(
        name: name, dependencies: dependencies, path: rooms + (path ?? "Core/\(name)"),
        swiftSettings: strict)
}

let package = Package(
    name: "cairn",
    dependencies: [
        .package(url: "https://github.com/apple/swift-crypto", from: "4.5.0"),
        .package(url: "https://github.com/apple/swift-certificates", from: "1.21.0"),
        .package(url: "https://github.com/apple/swift-asn1", from: "1.7.0"),
        .package(url: "https://github.com/apple/swift-nio", from: "2.101.0"),
        .package(url: "https://github.com/apple/swift-protobuf", from: "1.39.0"),
        .package(url: "https://github.com/apple/swift-http-types", from: "1.8.0"),
        .package(url: "https://github.com/swift-server/async-http-client", from: "1.37.0"),
        .package(url: "https://github.com/vapor/jwt-kit", from: "5.7.0"),
    ],
    targets: [
        .systemLibrary(name: "CRocksDB", path: rooms + "System/CRocksDB"),
        .systemLibrary(name: "CISAL", path: rooms + "System/CISAL"),
        .systemLibrary(name: "CGFShare", path: rooms + "System/CGFShare"),
        .target(
            name: "CMalloc", path: rooms + "System/CMalloc",
            linkerSettings: [.linkedLibrary("jemalloc")]),
        room("LedgerCore", [crypto, protobuf]),
        room("Contracts", ["LedgerCore", protobuf]),
        room(
            "ReleasesContract", ["LedgerCore", "Contracts", protobuf],
            path: "Features/Releases/Contract"),
        room("StandardContracts", ["LedgerCore", "Contracts", "ReleasesContract", protobuf]),
        room("FHIR", []),
        room("KeyValue", ["CRocksDB"]),
        room(
            "Vault",
            [
                "LedgerCore", "KeyValue", "CISAL", crypto, protobuf, httpClient, nioCore, nioPosix,
                nioHTTP1, "CGFShare",
            ]),
        .target(name: "CPKCS11", path: rooms + "System/CPKCS11"),
        room(
            "Identity",
            ["LedgerCore", "CPKCS11", crypto, cryptoExtras, x509, asn1, jwt, httpTypes]),
        // The verifier of proofs alone: the rest of that room speaks HTTP.
        room(
            "CairnClient",
            ["LedgerCore", "Contracts", "StandardContracts", "Identity", "FHIR", crypto],
            path: "Core/CairnClient/Proof"),
        .executableTarget(
            name: "Micro",
            dependencies: [
                "LedgerCore", "Contracts", "StandardContracts", "FHIR", "Vault", "Identity",
                "CairnClient", "CMalloc",
                crypto, protobuf,
            ],
            path: "Micro", swiftSettings: strict),
    ]
)
