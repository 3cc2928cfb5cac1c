package import CairnKit

/// Imports CSV registers of patients and observations.
package enum SpreadsheetsFeature: NodeFeature {
    package static let extensionPoints: [Any.Type] = [(any NodeFeature.Type).self]

    package static func open(_ context: NodeContext) {
        context.services.add(RegisterImporter(clock: context.clock), as: (any Importer).self)
    }
}
