package import Crypto
import Glibc
import KeyValue
import LedgerCore

/// Checks a vault while no node runs. Changes no file.
///
/// Memory grows with the number of packs and of locators asked for (some 100 bytes each), not with
/// their content.
package struct VaultInspector: Sendable {
    package let configuration: VaultConfiguration
    let walk: CatalogueWalk
    package let keys: StorageKeys
    let fragments: FragmentStore

    /// `verify` checks a catalogue record's signature: what was signed, and the signature.
    package init(
        _ configuration: VaultConfiguration, storageRootKey: SymmetricKey,
        earlierRootKeys: [SymmetricKey] = [],
        verify: @escaping @Sendable (_ bytes: [UInt8], _ signature: [UInt8]) -> Bool
    ) throws {
        self.configuration = configuration
        keys = StorageKeys(root: storageRootKey, earlier: earlierRootKeys)
        fragments = try FragmentStore(configuration)
        walk = CatalogueWalk(
            directory: Catalogue.folder(configuration.directory),
            signer: CatalogueSigner(
                sign: { _ in throw VaultError.refused("an inspection cannot sign records") },
                verify: verify))
    }

    /// Walks the catalogue from its first record and compares the lookup store with it.
    package func inspectCatalogue() -> [Finding] {
        var findings: [Finding] = []
        let (expected, unopened) = openLookup()
        do {
            let tail = try walk.run(from: nil) { position, record in
                expected?.compare(record, at: position)
            }
            if tail.isTorn || tail.headless != nil {
                let file = CatalogueFile.path(walk.directory, tail.headless ?? tail.file ?? 0)
                findings.append(
                    Finding(
                        .warning, "\(file)@\(tail.headless == nil ? tail.offset : 0)",
                        "incomplete append after a crash; the next start removes it"))
            }
            findings += expected?.compareEnd(with: tail) ?? []
        } catch { findings += (expected?.rowFindings ?? []) + [Finding(error)] }
        if let unopened { findings.append(unopened) }
        return findings
    }

    /// The versions whose transactions are pending, each with the end of its validity window (block
    /// time, milliseconds since 1970).
    package func unsettledVersions() throws -> [NamedVersion] {
        let keystore = try Keystore(
            path: Vault.keyrings(configuration.directory), keys: keys, readOnly: true)
        defer { keystore.close() }
        var found: [NamedVersion] = []
        try keystore.namings {
            found.append($0)
            return true
        }
        return found
    }

    /// The lookup store, or why there is none: it was never made, or it cannot be read. Either way
    /// the next open builds it anew.
    private func openLookup() -> (LookupExpectation?, Finding?) {
        let path = Catalogue.index(configuration.directory)
        do {
            return (try LookupExpectation(configuration.directory), nil)
        } catch {
            let exists = access(path + "/CURRENT", F_OK) == 0
            let finding =
                exists
                ? Finding(.damage, path, "it cannot be read: \(error); delete it to rebuild it")
                : Finding(.warning, path, "missing; the next start rebuilds it")
            return (nil, finding)
        }
    }

    /// Reads every fragment that the catalogue names and checks it against its digest, then looks
    /// for files that the catalogue does not name.
    package func inspectFragments() async -> [Finding] {
        var findings: [Finding] = []
        var known: Set<Digest> = []
        var places: [Identifier: CataloguePosition] = [:]
        do {
            _ = try walk.run(from: nil) { position, record in
                let digests = record.pack.fragments.map(\.digest)
                if record.isCollected { known.subtract(digests) } else { known.formUnion(digests) }
                places[record.pack.pack] = record.isCollected ? nil : position
            }
            for (_, place) in places.sorted(by: { $0.key < $1.key }) {
                let record = try walk.record(file: place.file, offset: place.offset)
                findings += await inspect(record)
            }
        } catch {
            findings.append(Finding(error))
            return findings
        }
        known.formUnion(replacedFragments())
        for provider in configuration.providers {
            findings += await lookForStrays(provider, known)
        }
        return findings
    }

    /// Fragments of replaced packs that await deletion.
    private func replacedFragments() -> Set<Digest> {
        var digests: Set<Digest> = []
        guard
            let store = try? KeyValueStore.open(
                path: Catalogue.index(configuration.directory),
                options: Locations.options(readOnly: true))
        else { return digests }
        defer { store.close() }
        // `inspectCatalogue` reports read errors.
        try? Locations(store: store).replaced {
            digests.formUnion($0.fragments.map(\.digest))
            return true
        }
        return digests
    }

    private func lookForStrays(_ provider: any StorageBackend, _ known: Set<Digest>) async
        -> [Finding]
    {
        var findings: [Finding] = []
        var cursor: String?
        do {
            repeat {
                let page = try await provider.list(after: cursor)
                findings += page.names.filter { name in
                    Digest(hex: name).map { !known.contains($0) } ?? true
                }.map {
                    Finding(
                        .warning, "storage backend \(provider.name), fragment \($0)",
                        "not in the catalogue")
                }
                findings += page.strays.map {
                    Finding(.warning, "storage backend \(provider.name), \($0)", "not a fragment")
                }
                cursor = page.next
            } while cursor != nil
        } catch { findings.append(Finding(error)) }
        return findings
    }

    private func inspect(_ record: PackRecord) async -> [Finding] {
        var findings: [Finding] = []
        for index in record.fragments.indices {
            do { _ = try await fragments.read(record, index) } catch {
                findings.append(Finding(error))
            }
        }
        let good = record.code.count - findings.count
        if good < record.code.dataShards {
            findings.append(
                Finding(
                    .damage, "pack \(record.pack)",
                    "\(good) good fragments are left and \(record.code.dataShards) are needed"))
        }
        return findings
    }
}
