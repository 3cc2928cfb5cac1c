import CairnKit
import FoundationEssentials

/// Records that were moved away from a patient before her erasure. No erasure names them, so a
/// backup from before the move would file them under her again.
///
/// The versions that they left with her are listed in a receipt without an erasure, which reaches
/// backups and replicas like any other, and is part of the certificate. Records that stay with her,
/// as under a hold, are not in it.
extension Eraser {
    private static func movedListID(of erasure: Digest) -> Digest {
        Digest.sha256(erasure.bytes + Array(ReceiptFolder.movedName.utf8))
    }

    /// The list of an erasure; `nil` if it has none.
    func movedVersions(of id: Digest) throws -> WireSignedReceipt? {
        try receipts.read(Self.movedListID(of: id))
    }

    /// Saves the list for an erasure, if its patients have such versions.
    func noteMovedVersions(of erasure: WireErasureState, _ id: Digest) async throws {
        let name = Self.movedListID(of: id)
        guard let subjects = try patients(of: erasure, id)?.subjects, try receipts.read(name) == nil
        else { return }
        var list = WireErasureReceipt()
        list.member = identity.member.bytes.field
        list.node = identity.node.bytes.field
        for locator in try subjects.flatMap(vault.keystore.locators(ofPatient:)) {
            // A damaged version, or that of a failed write, must not hold up the certificate.
            guard let sidecar = try? await Sidecar(bytes: vault.openSidecar(locator)),
                let former = sidecar.patient, subjects.contains(former),
                let found = try index.found(record: sidecar.record), found.row.locator != locator,
                found.data.share == nil, found.data.subject.map(subjects.contains) != true
            else { continue }
            var version = WireErasedVersion()
            version.record = sidecar.record.bytes.field
            version.version = sidecar.version
            version.locator = locator.bytes.field
            list.versions.append(version)
        }
        try Task.checkCancellation()
        guard !list.versions.isEmpty else { return }
        try receipts.keep(try WireSignedReceipt(list, signingWith: engine.stampKey), name)
        // The backups now lack more than the newest receipt.
        lastTold.withLock { $0 = nil }
    }

    /// Keeps out of the index what a restore has left out, here or at the primary. That includes
    /// the records that are back under an erased patient. Their keys stay, because they belong to
    /// somebody else.
    package func leaveOutRestored() throws {
        let moved = ReceiptFolder(movedIn: directory)
        var rows = [VersionRow]()
        for version in try moved.ids().flatMap({ try moved.read($0)?.unchecked?.versions ?? [] }) {
            guard let record = Identifier(version.record),
                let current = try index.current(record: record),
                current.locator == Identifier(version.locator)
            else { continue }
            rows += try index.history(record: record)
        }
        if !rows.isEmpty {
            try receipts.keepRestored(
                locators: Set(rows.map(\.locator)), records: Set(rows.map(\.record)))
        }
        FileSystem.removeTree(moved.path)
        try indexer.loadRestored(from: receipts)
        let leftOut = indexer.erased.withLock { $0 }
        let indexed = try leftOut.restoredRecords.compactMap(index.found(record:))
            .filter { $0.data.share == nil && leftOut.restored.contains($0.row.locator) }
        if !indexed.isEmpty { try index.erase(indexed.map(\.row.record)) }
    }
}

extension ReceiptFolder {
    static let movedName = "moved"

    /// The lists of moved versions that a restore leaves for the node's first start.
    init(movedIn directory: DataDirectory) {
        self.init(path: "\(directory.erasures)/\(Self.movedName)")
    }
}
