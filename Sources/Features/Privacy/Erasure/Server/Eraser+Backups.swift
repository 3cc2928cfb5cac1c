import CairnKit

/// Keeps periodic backups from bringing back what was erased or removed after they were made.
extension Eraser {
    /// Records in this node's backups all that was erased since they were made.
    package func tellBackups() throws { _ = try BackupPlaces(directory).tell(identity, nil) }

    /// The same after one erasure, at the cost of that one for a backup that was up to date.
    func tellBackups(of id: Digest) throws {
        let places = BackupPlaces(directory)
        guard try receipts.read(id) != nil || places.removals.read(id) != nil else { return }
        let told = lastTold.withLock { $0.take() }
        guard try places.tell(identity, told.map { (id, $0) }).failed.isEmpty else { return }
        lastTold.withLock { $0 = id }
    }

    /// Tells the backups of an erasure that is signed, and waits until all have its receipt. A
    /// restore of one without it may have nothing else to learn of the erasure from.
    ///
    /// It leaves `lastTold` alone, since a backup may have missed newer receipts between attempts.
    func confirmBackupsTold(of id: Digest) throws {
        let told = lastTold.withLock { $0 }
        let untold = try BackupPlaces(directory).tell(identity, told.map { (id, $0) })
        guard let path = (untold.away + untold.failed).first, try !reader.state.isRemoval(id)
        else { return }
        throw ErasurePending(
            "the backup in \(path) lacks the receipt; attach it so that the node can write there, "
                + "or if it no longer exists, run `cairn backup forget --from \(path)`")
    }

    /// At a replica, which gets no receipt of a removal from its primary.
    func tellBackups(of id: Digest, removed rows: [VersionRow]) throws {
        let versions = rows.map {
            ErasurePlan.Version(
                record: $0.record, version: $0.version, locator: $0.locator, transaction: nil)
        }
        _ = try sign(try ErasurePlan(id, of: versions, identity, nowMs: clock()), nil, id)
        try tellBackups(of: id)
    }

    /// Keeps the receipt of a removal if there is a backup to tell of it.
    func keep(_ signed: WireSignedReceipt, ofRemoval id: Digest) throws {
        let places = BackupPlaces(directory)
        if try !places.paths.isEmpty { try places.removals.keep(signed, id) }
    }
}
