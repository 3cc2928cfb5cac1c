package import CairnKit

/// Runs the nodes of members that have no server, as child processes of this one.
package enum HostingFeature: NodeFeature {
    package static let extensionPoints: [Any.Type] = [
        (any CommandProvider.Type).self, (any EndpointProvider.Type).self,
        (any NodeFeature.Type).self, (any PageContributor.Type).self,
    ]

    package static func open(_ context: NodeContext) {
        context.services.add(
            GuestSupervisor(context.configuration.directory, context.services),
            as: (any BackgroundWorker).self)
    }

    /// Refuses the copy that a guest left behind, which would sign beside the guest's own node.
    package static func requireNotHandedOver(_ directory: DataDirectory) throws {
        guard FileSystem.exists(directory.handedOver) else { return }
        throw NodeError(
            .conflict, "\(directory.path) was handed over to its member and must not run again",
            hint: "restore the backup from cairn guest hand-over on the member's own machine")
    }
}

extension DataDirectory {
    /// Holds a folder for each guest.
    var guests: String { path + "/guests" }
    /// In a guest's data directory: empty once a hand-over begins, then the time of its end.
    var handedOver: String { path + "/handed-over" }
}
