package import CairnKit

/// DICOM networking for scanners, workstations and other archives. Images are Imaging's, and the
/// worklist is a view of orders. `cairn serve` runs its `DICOMListener`.
package enum DICOMNetworkFeature: PageContributor, StoreOwner {
    package static let extensionPoints: [Any.Type] = [
        (any PageContributor.Type).self, (any StoreOwner.Type).self,
    ]

    package static let requiredServices: [any Sendable.Type] = [IntakeService.self]
    package static let stores = [RuleFollower.declaration]

    package static func content(_ slot: ContentSlot, _ call: Call, _ handlers: Handlers)
        async throws -> PageSection?
    {
        guard case .home = slot, let caller = call.caller, caller.roles.contains(.radiographer),
            caller.member == handlers.node.identity.member,
            !handlers.node.services.all(UnlistedOrders.self).isEmpty
        else { return nil }
        let reader = try RouteContext(handlers, call).reader
        let items = try await UnlistedOrders.find(reader).filter {
            try reader.authorize(.opening, $0.found)
        }
        .map { WorkItem($0.title, path: "/orders/\($0.found.row.fhirID)", detail: $0.reason) }
        guard !items.isEmpty else { return nil }
        return {
            $0.section(
                "Orders that no scanner is offered", id: "unlisted-orders", listing: items,
                empty: "")
        }
    }
}
