package import CairnKit
import ClinicalDocumentsParser

/// C-CDA and International Patient Summary documents. Its state is in ordinary records: a
/// DocumentReference names the original, and the resources that were taken from it.
package enum ClinicalDocumentsFeature: NodeFeature {
    package static let extensionPoints: [Any.Type] = [
        (any EndpointProvider.Type).self, (any NodeFeature.Type).self,
        (any PageContributor.Type).self,
    ]

    package static let requiredServices: [any Sendable.Type] = [IntakeService.self]

    package static func open(_ context: NodeContext) {
        context.services.add(MovedDocuments(access: context.access), as: (any MoveRule).self)
        for kind in ClinicalDocument.Format.allCases {
            context.services.add(DocumentImporter(kind: kind), as: (any Importer).self)
        }
    }
}
