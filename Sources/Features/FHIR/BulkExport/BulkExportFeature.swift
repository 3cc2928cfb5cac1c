package import CairnKit

/// FHIR Bulk Data Access 2.0: `$export` of the system, of all patients, and of a group.
package enum BulkExportFeature: NodeFeature, StoreOwner {
    package static let extensionPoints: [Any.Type] = [
        (any EndpointProvider.Type).self, (any NodeFeature.Type).self, (any StoreOwner.Type).self,
    ]

    package static let stores = [ExportStore.jobsDeclaration, ExportStore.listsDeclaration]

    package static func open(_ context: NodeContext) throws {
        addMigration(context)
        context.services.add(ExportReceivers(), as: (any ReceiverSource).self)
        context.services.add(
            try ExportService(context), as: (any BackgroundWorker).self,
            (any ErasureParticipant).self)
    }
}

extension CairnNode {
    var exports: ExportService { services[ExportService.self] }
}
