package import CairnKit

/// `$import`: the node fetches NDJSON files, and loads them as `cairn load` would.
package enum BulkImportFeature: NodeFeature {
    package static let extensionPoints: [Any.Type] = [
        (any EndpointProvider.Type).self, (any NodeFeature.Type).self,
    ]

    package static func open(_ context: NodeContext) throws {
        context.services.add(ImportService(), as: (any BackgroundWorker).self)
    }
}
