import CairnKit

/// A member's installed packages and required profiles.
struct ProfileSettings: Codable, Sendable {
    struct Package: Codable, Sendable, Equatable {
        /// `name#version`
        let id: String
        let dependencies: [String]
        let structureDefinitions, valueSets, codeSystems: Int
        /// SHA-256 of its definitions.
        let digest: String
        /// The number of stored values that hold them.
        let parts: Int

        var partNames: [Identifier] {
            (0..<parts).compactMap {
                Identifier(
                    Digest.sha256(Array("\(id) \(digest) \($0)".utf8)).bytes.prefix(Identifier.size)
                )
            }
        }
    }

    struct Requirement: Codable, Sendable, Equatable {
        let type, profile: String
    }

    var packages: [Package] = []
    /// A resource must conform to one of those for its type.
    var required: [Requirement] = []
    /// Whether a resource must conform to its `meta.profile`.
    var declared = false

    /// Of a package's dependencies, those that are not installed in any version.
    func missing(for package: Package) -> [String] {
        let names = packages.map { $0.id.prefix { $0 != "#" } } + ["hl7.fhir.r4.core"]
        return package.dependencies.filter { !names.contains($0.prefix { $0 != "#" }) }
    }
}
