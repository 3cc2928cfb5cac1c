import CairnKit

/// The routes of packages and required profiles.
enum ProfileRoutes {
    static let settings = Route<NoBody, ProfileSettings>(.get, "/api/v1/profiles")
    static let available = Route<NoBody, ProfileList>(.get, "/api/v1/profiles/available")
    static let require = Route<RequirementChange, ProfileSettings>(
        .post, "/api/v1/profiles/require")
    static let unrequire = Route<RequirementChange, ProfileSettings>(
        .post, "/api/v1/profiles/unrequire")
    /// Its body is the archive.
    static let install = Route<NoBody, PackageInstallation>(.post, "/api/v1/packages")
    static let uninstall = Route<PackageName, ProfileSettings>(.post, "/api/v1/packages/uninstall")
}

struct ProfileList: Codable, Sendable {
    let profiles: [ProfileSettings.Requirement]
}

struct RequirementChange: Codable, Sendable {
    var profiles: [String]?
    /// Whether it also concerns the profiles in each resource's `meta.profile`.
    var declared: Bool?
}

struct PackageName: Codable, Sendable {
    /// `name` or `name#version`
    let package: String
}

struct PackageInstallation: Codable, Sendable {
    enum Status: String, Codable, CaseIterable {
        case installed, replaced, unchanged
    }

    var status = Status.installed
    var package: ProfileSettings.Package?
    /// Its dependencies that are not installed.
    var missing: [String] = []
}
