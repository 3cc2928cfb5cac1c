package import CairnKit
import FoundationEssentials

/// `TARGET/erased`: the erasures since a backup was made, as receipts or certificates of any
/// node of the backed-up member.
package struct ErasedSince {
    /// Where the receipts are.
    package let folder: String

    private let target: String

    package init(_ target: String) {
        self.target = target
        folder = target + "/erased"
    }

    /// Destroys the keys of erased records in a data directory that is being restored, and records
    /// for its node that those versions are gone.
    ///
    /// - Parameter wereSealed: whether the receipts come out of a continuous backup, whose objects
    ///   only the member's nodes can write. That proves those of its other nodes.
    /// - Throws: `NodeError.conflict` for a receipt of the member that cannot be verified.
    package func replay(in draft: DataDirectory, wereSealed: Bool = false) async throws {
        if FileSystem.isAbsent(folder) { return }
        let identity = try NodeIdentity.open(draft)
        let keys = try NodeKeys.read(draft.nodeKeys)
        let receipts = ReceiptFolder(path: draft.erasures)
        var versions = [WireErasedVersion]()
        for name in try FileSystem.names(in: folder) {
            let path = "\(folder)/\(name)"
            let bytes = try FileSystem.read(path, limitBytes: CertificateFile.bytesMax)
            for receipt in try self.receipts(in: bytes, path) {
                guard let read = receipt.unchecked, let node = Identifier(read.node) else {
                    continue
                }
                let isOwn = node == identity.node
                // Another member's receipt lists none of this node's versions.
                guard isOwn || Identifier(read.member) == identity.member else { continue }
                let isCertified = await certifies(bytes, node, identity)
                let isAuthentic =
                    try isCertified || (wereSealed && !isOwn)
                    || isSigned(receipt, by: node, identity)
                guard isAuthentic else { throw Self.unverified(path, node) }
                guard let id = Digest(read.erasure) else {
                    try ReceiptFolder(movedIn: draft).keep(receipt, receipt.digest)
                    continue
                }
                // The ledger may already reference this receipt, in blocks that the backup lacks.
                if try isOwn || isCertified || receipts.read(id) == nil {
                    try receipts.keep(receipt, id)
                }
                versions += read.versions
            }
        }
        guard !versions.isEmpty else { return }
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

    private func isSigned(
        _ receipt: WireSignedReceipt, by node: Identifier, _ identity: NodeIdentity
    ) throws -> Bool {
        var keys = [ParsedKey]()
        if node == identity.node {
            keys = try identity.keys.signingKeys(.stamp).map { try ParsedKey($0.publicKey()) }
        } else if let key = try ReceiptSigners(target, identity).key(of: node) {
            keys = [key]
        }
        return try keys.contains { try receipt.read(key: $0) != nil }
    }

    /// Whether a file is a valid certificate, which proves the signers of all its receipts, and
    /// shows a node to be this member's. A receipt's own word on its member proves nothing.
    private func certifies(
        _ bytes: [UInt8], _ node: Identifier, _ identity: NodeIdentity
    ) async -> Bool {
        let verifier = ErasureVerifier(
            trust: .genesis(identity.genesis.bytes), contracts: Installation.contracts)
        do {
            return try await verifier.verify(bytes).proof.nodeMembers[node]?.id == identity.member
        } catch { return false }
    }

    private static func unverified(_ path: String, _ node: Identifier) -> NodeError {
        NodeError(
            .conflict,
            "cannot verify the erasure receipt \(path): it was altered, or this key backup does "
                + "not know the key of node \(node); nothing was restored",
            hint: "use that node's newest key backup or another copy of the backup, or replace the "
                + "file with the erasure's certificate; move it away only if your privacy officer "
                + "knows of no such erasure, since the records that it names are then restored")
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
