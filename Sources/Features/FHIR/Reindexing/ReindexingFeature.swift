package import CairnKit

/// Online reindexing: after an upgrade, and for custom SearchParameters. Also the filing of records
/// whose patient becomes known after they were written.
package enum ReindexingFeature: NodeFeature {
    package static let extensionPoints: [Any.Type] = [
        (any EndpointProvider.Type).self, (any NodeFeature.Type).self,
        (any ServingFeature.Type).self,
    ]

    package static func open(_ context: NodeContext) throws {
        // Recovery may have stopped between a SearchParameter's block and its activation.
        try context.records.index.loadCustomParameters()
        context.services.add(
            Reindexer(context.records), as: (any BackgroundWorker).self, (any BlockObserver).self)
        context.services.add(
            LateFiler(context), as: (any BackgroundWorker).self, (any BlockObserver).self,
            (any HealthSource).self, (any PendingWriteObserver).self)
    }
}

extension ReindexingFeature: EndpointProvider {
    package static let endpoints: [Endpoint] = [
        Endpoint(
            .get, "/fhir/$reindex", name: "reindexStatus", permission: Permissions.operations,
            documentation: .one(
                "The progress of reindexing, and the state of custom search parameters.",
                "application/fhir+json", APISchema.named("Resource"), problems: [406],
                form: .outcome)
        ) { Response.json(try $0.node.reindexStatus.parameters.bytes, isFHIR: true) }
    ]
}

extension ReindexingFeature: ServingFeature {
    package static func statusCheck(_ node: CairnNode, _ logger: Logger) -> (inout ProblemLog) ->
        Void
    {
        var status = ReindexStatusLogger(logger: logger)
        return { problems in
            FailureLog.attempt("reading the status of reindexing") {
                try status.logChanges(node, &problems)
            }
        }
    }
}
