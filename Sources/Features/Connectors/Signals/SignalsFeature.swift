package import CairnKit

/// EDF and BDF recordings: import, time windows and heart rate.
package enum SignalsFeature: NodeFeature {
    package static let extensionPoints: [Any.Type] = [
        (any CommandProvider.Type).self, (any EndpointProvider.Type).self,
        (any NodeFeature.Type).self, (any PageContributor.Type).self,
    ]

    package static func open(_ context: NodeContext) {
        context.services.add(EDFImporter(), as: (any Importer).self)
    }
}
