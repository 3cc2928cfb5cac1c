// swift-tools-version: 6.2
import PackageDescription

// In your own package, write the URL that you cloned Cairn from. It must end in cairn or cairn.git.
let cairnURL = Context.environment["CAIRN_GIT_URL"] ?? "https://git.example.org/cairn.git"

let package = Package(
    name: "PatientRoundTrip",
    dependencies: [.package(url: cairnURL, branch: "main")],
    targets: [
        .executableTarget(
            name: "PatientRoundTrip",
            dependencies: [
                .product(name: "CairnClient", package: "cairn"),
                .product(name: "FHIR", package: "cairn"),
            ])
    ]
)
