package import FeatureKit
import NodeSupport

/// Patients rate a treatment or report side effects anonymously, with blindly signed tokens.
package enum SurveysFeature: NodeFeature, StoreOwner {
    package static let stores = [SurveyService.declaration]

    package static func open(_ context: NodeContext) throws {
        context.services.add(try SurveyService(context))
    }
}
