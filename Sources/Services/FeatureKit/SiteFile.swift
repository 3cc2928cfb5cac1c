package import NodeSupport

/// A feature that reads files which the operator puts into the data directory.
package protocol SiteFileOwner: Feature {
    static var siteFiles: [SiteFile] { get }
}

/// A file of site configuration. It may be absent. Backups have it, and a new replica gets a copy.
package struct SiteFile: Sendable {
    /// In the data directory.
    package let name: String
    /// Whether it may hold a password, in which case backups encrypt it.
    package let isSecret: Bool

    /// Declares one.
    package init(_ name: String, isSecret: Bool = false) {
        self.name = name
        self.isSecret = isSecret
    }
}

extension [any Feature.Type] {
    /// The site files of these features, and those that every node has.
    package var siteFiles: [SiteFile] {
        [
            SiteFile("providers.json"), SiteFile("clients.json"), SiteFile("sensitivity.txt"),
            SiteFile("accounts.json", isSecret: true), SiteFile("replica-required"),
        ] + all((any SiteFileOwner.Type).self).flatMap { $0.siteFiles }
    }
}
