package import LedgerRuntime
package import NodeSupport
package import Proofs

/// The declared stores of a data directory.
package struct FeatureStores: Sendable {
    /// Sorted by path.
    package let folders: [StoreFolder]
    /// The stores of OAuth, which belong to no feature.
    let grants, idTokenKey: StoreFolder

    /// Nothing is read or created yet.
    package init(
        _ features: [any Feature.Type], _ directory: DataDirectory, _ identity: NodeIdentity
    ) {
        grants = StoreFolder(GrantFiles.declaration, in: directory, identity)
        idTokenKey = StoreFolder(GrantFiles.keyDeclaration, in: directory, identity)
        let declared = features.stores.map { StoreFolder($0, in: directory, identity) }
        folders = ([grants, idTokenKey] + declared)
            .sorted { $0.path < $1.path }
        precondition(Set(folders.map(\.path)).count == folders.count, "two stores share a folder")
    }

    func folder(_ declaration: StoreDeclaration) throws -> StoreFolder {
        guard let folder = folders.first(where: { $0.declaration == declaration }) else {
            throw NodeError(
                .notFound, "no feature declares the store \(declaration.path)",
                hint: "list it in the feature's `StoreOwner.stores`")
        }
        return folder
    }

    /// Decrypts every file.
    fileprivate func verify(_ features: [any Feature.Type]) -> [VerificationReport.Finding] {
        var findings: [VerificationReport.Finding] = []
        func check(_ place: String, _ body: () throws -> Void) {
            do { try body() } catch {
                let reason = (error as? NodeError).map { "\($0.message); \($0.hint ?? "")" }
                findings.append(.init(.damage, "stores", place, reason ?? "\(error)"))
            }
        }
        for folder in folders {
            check(folder.path) {
                for name in try folder.names() {
                    check("\(folder.path)/\(name)") { _ = try folder.verifiedFile(name) }
                }
            }
        }
        for checker in features.all((any DataChecker.Type).self) where findings.isEmpty {
            var found: [VerificationReport.Finding] = []
            check("\(checker)") { found = try checker.findings(in: self) }
            findings += found
        }
        return findings
    }
}

extension FeatureStores: HealthSource {
    package var healthWarnings: [String] {
        let count = folders.reduce(0) { $0 + $1.damagedCount }
        return count == 0
            ? [] : ["damaged files of feature state: \(count); cairn verify --data names them"]
    }
}

extension DataVerifier {
    /// Checks a node with these features: their index entries and their stores too.
    ///
    /// - Parameter peers: reaches nodes that host fragments; without it those count as damaged.
    package init(
        _ directory: DataDirectory, features: [any Feature.Type], peers: FragmentPeers? = nil
    ) {
        self.init(directory, indexing: features, peers: peers) {
            FeatureStores(features, directory, $0).verify(features)
        }
    }
}
