package import CairnKit

/// Finds the Patients that are one person, at this member and across the network, and links them.
package enum PatientIdentityFeature: NodeFeature {
    package static let extensionPoints: [Any.Type] = [
        (any CommandProvider.Type).self, (any EndpointProvider.Type).self,
        (any IndexContributor.Type).self, (any NodeFeature.Type).self,
        (any PageContributor.Type).self,
    ]

    package static let requiredServices: [any Sendable.Type] = [MemberCalls.self]

    package static func open(_ context: NodeContext) {
        let locator = PatientLocator(context.access, context.services[MemberCalls.self])
        let links = PatientLinks(context.access, locator)
        context.services.add(links, as: (any PatientLinkSource).self)
        context.services.add(locator, as: (any ErasureParticipant).self)
        context.services.add(
            ReviewQueue(links, context.services), as: (any BackgroundWorker).self,
            (any ClosableService).self, (any ErasureParticipant).self)
        context.services.add(IndexedPatientFinder(), as: (any ConsoleKit.PatientFinder).self)
        context.services.add(MatchResponder(links: links), as: (any MemberCallHandler).self)
    }
}

extension PatientIdentityFeature: IndexContributor {
    package static func indexEntries(of resource: JSONView?, _ row: VersionRow, isCopy: Bool)
        -> [SearchEntry]
    {
        resource.map { IdentityIndex.entries(of: $0, row, isCopy: isCopy) } ?? []
    }
}

extension CairnNode {
    var reviewQueue: ReviewQueue { services[ReviewQueue.self] }
    var locator: PatientLocator { services[PatientLocator.self] }
}
