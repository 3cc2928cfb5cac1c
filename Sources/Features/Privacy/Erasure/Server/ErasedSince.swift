package import CairnKit
import FoundationEssentials

/// `TARGET/erased`: the erasures since a backup was made, as receipts or certificates of any
/// node of the backed-up member.
package struct ErasedSince {
    /// Where the receipts are.
    package let folder: String

    package init(_ target: String) { folder = target + "/erased" }

    /// Destroys the keys of erased records in a data directory that is being restored, and records
    /// for its node that those versions are gone.
    ///
    /// - Returns: the paths of the receipts that count although nothing proves their signer: those
    ///   of the member's other nodes, whose keys are on the ledger. A removal has no certificate
    ///   that could replace one.
    package func replay(in draft: DataDirectory) async throws -> [String] {
        if FileSystem.isAbsent(folder) { return [] }
        let identity = try NodeIdentity.open(draft)
        let keys = try NodeKeys.read(draft.nodeKeys)
        let receipts = ReceiptFolder(path: draft.erasures)
        var versions = [WireErasedVersion]()
        var unchecked = Set<String>()
        for name in try FileSystem.names(in: folder) {
            let path = "\(folder)/\(name)"
            let bytes = try FileSystem.read(path, limitBytes: CertificateFile.bytesMax)
            for receipt in try self.receipts(in: bytes, path) {
                guard let read = receipt.unchecked else { continue }
                if Identifier(read.node) == identity.node {
                    try requireOwn(receipt, path, keys)
                } else if Identifier(read.member) != identity.member {
                    // Another member's receipt lists none of this node's versions.
                    continue
                } else if await !isCertificate(bytes, identity.genesis) {
                    unchecked.insert(path)
                }
                guard let id = Digest(read.erasure) else {
                    try ReceiptFolder(movedIn: draft).keep(receipt, receipt.digest)
                    continue
                }
                // The ledger may already reference this receipt, in blocks that the backup lacks.
                if try !unchecked.contains(path) || receipts.read(id) == nil {
                    try receipts.keep(receipt, id)
                }
                versions += read.versions
            }
        }
        guard !versions.isEmpty else { return unchecked.sorted() }
        let keystore = try Keystore(
            path: draft.keyrings,
            keys: StorageKeys(root: keys.storageRoot, earlier: keys.earlierStorageRoots))
        defer { keystore.close() }
        try await forgetPatients(among: versions, keystore, draft, keys)
        let locators = Set(versions.compactMap { Identifier($0.locator) })
        try keystore.destroy(locators.sorted(), noting: nil) { _ in }
        try keystore.compactAndPurge()
        try receipts.keepRestored(
            locators: locators, records: Set(versions.compactMap { Identifier($0.record) }))
        return unchecked.sorted()
    }

    /// Notes the erased Patients in a keystore from before their erasure, and destroys their names,
    /// as the erasure did. Otherwise the versions that a moved record left with them are served.
    ///
    /// A receipt does not say which records were Patients, so this reads each first version.
    private func forgetPatients(
        among versions: [WireErasedVersion], _ keystore: Keystore, _ draft: DataDirectory,
        _ keys: NodeKeys
    ) async throws {
        var subjects: [Identifier: Identifier] = [:]
        for version in versions where version.version == 1 {
            guard let locator = Identifier(version.locator),
                let record = Identifier(version.record), !NodeRecords.contains(record)
            else { continue }
            subjects[locator] = (try? keystore.slot(locator))?.compartment.patient
        }
        guard !subjects.isEmpty else { return }
        let vault = try VaultInspector(
            try ProvidersFile.configuration(draft), storageRootKey: keys.storageRoot,
            earlierRootKeys: keys.earlierStorageRoots, verify: CatalogueSigning.verify(keys))
        var erased = Set<Identifier>()
        var names = [String]()
        try await vault.inspectVersions(Set(subjects.keys)) { locator, result in
            guard let subject = subjects[locator] else { return }
            guard let sidecar = try? Sidecar(bytes: result.get().sidecar) else {
                // It may be the Patient. The note has no effect while the index has that Patient.
                erased.insert(subject)
                return
            }
            guard sidecar.type == "Patient", sidecar.origin == nil else { return }
            erased.insert(subject)
            names.append(sidecar.fhirID)
        }
        for subject in erased { try keystore.noteErased(subject) }
        for name in names { try keystore.erasePatient(named: name) }
    }

    private func requireOwn(_ receipt: WireSignedReceipt, _ path: String, _ keys: NodeKeys) throws {
        let own = try keys.signingKeys(.stamp).map { try ParsedKey($0.publicKey()) }
        guard own.contains(where: { (try? receipt.read(key: $0)) != nil }) else {
            throw NodeError(
                .conflict,
                "the erasure receipt \(path) is signed with a newer node key than this key backup "
                    + "contains",
                hint: "use a newer key backup; otherwise erased records would be restored")
        }
    }

    /// A certificate proves the keys of the nodes that signed its receipts.
    private func isCertificate(_ bytes: [UInt8], _ genesis: Genesis) async -> Bool {
        let verifier = ErasureVerifier(
            trust: .genesis(genesis.bytes), contracts: Installation.contracts)
        do { _ = try await verifier.verify(bytes) } catch { return false }
        return true
    }

    private func receipts(in bytes: [UInt8], _ path: String) throws -> [WireSignedReceipt] {
        if let certificate = try? CertificateFile.read(bytes) { return certificate.receipts }
        let receipt = try? Wire.decode(
            WireSignedReceipt.self, from: bytes, what: "receipt",
            limitBytes: CertificateFile.bytesMax)
        guard let receipt else {
            throw NodeError(
                .damaged, "\(path) is not a valid erasure receipt or certificate",
                hint: "without it, erased records could be restored; use another copy of the file")
        }
        return [receipt]
    }
}
