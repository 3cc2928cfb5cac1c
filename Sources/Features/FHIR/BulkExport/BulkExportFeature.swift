package import FeatureKit
import NodeSupport

/// FHIR Bulk Data Access 2.0: `$export` of the system, of all patients, and of a group.
package enum BulkExportFeature: NodeFeature {
    package static func open(_ context: NodeContext) {
        context.services.add(ExportService(context.access))
    }
}

extension CairnNode {
    var exports: ExportService { services[ExportService.self] }
}
