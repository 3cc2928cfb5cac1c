import CivilTime
import Erasure
import FHIR
import FeatureKit
import HTTPKit
import NodeSupport
import RecordStore
import Vault

/// Whether the records would survive the loss of a disk.
extension Doctor {
    /// A daily backup, with time to run.
    private static let backupAgeMax = Duration.hours(36)

    /// Passes if any backup is recent and on another disk.
    func backup() throws -> Check {
        // The most recently added first.
        let checks = try BackupPlaces(directory).paths.reversed().map(backup(at:))
        return checks.first { $0.status == .passed } ?? checks.first
            ?? Check(
                .failed, "This node has never been backed up.",
                remedy: "Back up daily to a folder on another disk, and keep the key file in a "
                    + "third place.", command: backupCommand(to: "FOLDER"))
    }

    private func backup(at path: String) throws -> Check {
        // It is written last, so a backup that was interrupted does not count.
        let manifest = path + "/backup"
        guard FileSystem.exists(manifest) else {
            return Check(
                .unknown, "The node sees no finished backup in \(path).",
                remedy: "Mount its disk where the node can read it, or back up again.",
                command: backupCommand(to: path))
        }
        let madeMs = try Machine.modifiedMs(manifest)
        let made = "The backup in \(path) was made on \(FHIRTime.minute(madeMs))"
        guard abs(Int64(clamping: clock()) - madeMs) <= Self.backupAgeMax.signedMs else {
            return Check(
                .failed, "\(made), not within the last \(Self.backupAgeMax.wholeHours) hours.",
                remedy: "Back up daily.", command: backupCommand(to: path))
        }
        guard try Machine.disk(of: path) != Machine.disk(of: directory.path) else {
            return Check(
                .failed, "\(made), but is on the same disk as the data.",
                remedy: "Back up to another disk.", command: backupCommand(to: "FOLDER"))
        }
        return Check(.passed, made + ".")
    }

    private func backupCommand(to folder: String) -> String {
        commands.local("backup --to \(commands.quoted(folder)) --keys KEYFILE")
    }

    func storage() throws -> Check {
        let vault = records.committer.vault
        let drained = node.upkeep.report.drained
        let backends = vault.providers.filter { !drained.contains($0.name) }
        for backend in backends {
            guard let problem = backend.problem else { continue }
            return Check(
                .failed, "Storage backend \(backend.name) is failing: \(problem).",
                remedy: "Repair or replace it. See docs/operations/storage.md.")
        }
        let disks = try Dictionary(grouping: backends.filter(\.isNear)) {
            try Machine.disk(of: $0.place)
        }
        let spare = vault.code.count - vault.code.dataShards
        guard let crowded = disks.values.max(by: { $0.count < $1.count }), crowded.count > spare
        else { return Check(.passed, "No disk holds more than \(spare) storage backends.") }
        let names = crowded.map(\.name).joined(separator: ", ")
        return Check(
            .failed,
            "Storage backends \(names) are on one disk. Records survive the loss of only \(spare).",
            remedy: "Add backends on other disks, then empty all but \(spare) of these with "
                + "`cairn vault provider drain`.",
            command: commands.local("vault provider add NAME --directory FOLDER"))
    }
}
