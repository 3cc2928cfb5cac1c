package import ConsoleAssets
import ConsoleKit
package import HTTPKit
import HTTPTypes
import Hummingbird
import LedgerCore

extension ReleasesFeature: EndpointProvider {
    package static let endpoints: [Endpoint] = [
        Endpoint(
            .get, "/releases", name: "askedFiles", permission: .roles(Set(Role.allCases)),
            traits: [.page, .onRecords], documentation: .askedFiles
        ) { try await $0.askedFiles($1) },
        // People of other members ask, too; who is asked and who gets the file, the ledger says.
        Endpoint(
            .get, "/api/v1/releases", name: "releases", permission: .everyone, traits: [.onRecords],
            documentation: .releases
        ) { try await $0.releases($1) },
        Endpoint(
            .post, "/api/v1/releases", name: "askRelease", permission: .everyoneByOwnKey,
            traits: [.onRecords], documentation: .askRelease
        ) { try await $0.askRelease($1) },
        Endpoint(
            .post, "/api/v1/releases/{id}", name: "openRelease", permission: .everyoneByOwnKey,
            traits: [.onRecords], documentation: .openRelease
        ) { try await $0.openRelease($1) },
    ]
}

extension ReleasesFeature: PageContributor {
    package static let assets = [
        "releases.js": Asset.File(PackageResources.releases_js, Asset.script)
    ]
}
