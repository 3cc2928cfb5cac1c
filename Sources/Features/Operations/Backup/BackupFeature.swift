import NodeSupport

/// Backup and restore of a data directory.
package enum BackupFeature: Feature {}
