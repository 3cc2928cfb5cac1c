import Backup
import CairnServer
import FeatureKit
import LedgerCore
import NodeSupport
import Proofs
import RecordStore

// What takes the list of features, with the list that the program has.

extension BackupWriter {
    init(
        of source: DataDirectory, to target: String, keys: String,
        clock: @escaping @Sendable () -> UInt64
    ) {
        self.init(of: source, to: target, keys: keys, features: StandardFeatures.all, clock: clock)
    }
}

extension Restore {
    init(from source: String, keys: String, to directory: DataDirectory) {
        self.init(from: source, keys: keys, to: directory, features: StandardFeatures.all)
    }
}

extension DataVerifier {
    init(_ directory: DataDirectory) { self.init(directory, features: StandardFeatures.all) }
}

extension IndexedVersion {
    init(sidecar: Sidecar, content: [UInt8], locator: Identifier) throws {
        try self.init(
            sidecar: sidecar, content: content, locator: locator,
            contributors: StandardFeatures.all.all((any IndexContributor.Type).self))
    }
}
