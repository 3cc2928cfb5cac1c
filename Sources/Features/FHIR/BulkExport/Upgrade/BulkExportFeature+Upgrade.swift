import CairnKit

extension BulkExportFeature {
    /// Under 0.5.0, a crash left files that nothing can decrypt.
    static func addMigration(_ context: NodeContext) {
        let folder = context.configuration.directory.path + "/exports"
        context.migrator.atStart(.exportFiles) { FileSystem.removeTree(folder) }
    }
}
