import CairnKit

/// Access logs for patients, and reports of unusual reads.
package enum AuditReportsFeature: Feature {
    package static let extensionPoints: [Any.Type] = [
        (any CommandProvider.Type).self, (any EndpointProvider.Type).self,
        (any PageContributor.Type).self,
    ]
}
