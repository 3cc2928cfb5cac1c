import CairnKit

/// Backup and restore of a data directory.
package enum BackupFeature: Feature {
    package static let extensionPoints: [Any.Type] = [(any CommandProvider.Type).self]
}
