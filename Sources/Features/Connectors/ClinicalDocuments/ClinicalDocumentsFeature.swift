import ClinicalDocumentsParser
package import FeatureKit
import Intake
import NodeSupport

/// C-CDA and International Patient Summary documents. Its state is in ordinary records: a
/// DocumentReference names the original, and the resources that were taken from it.
package enum ClinicalDocumentsFeature: NodeFeature {
    package static let requiredServices: [any Sendable.Type] = [IntakeService.self]

    package static func open(_ context: NodeContext) {
        context.services.add(MovedDocuments(access: context.access))
        for kind in ClinicalDocument.Format.allCases {
            context.services.add(DocumentImporter(kind: kind))
        }
    }
}
