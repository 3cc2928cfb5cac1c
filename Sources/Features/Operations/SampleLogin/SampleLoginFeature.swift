import CairnKit

/// One-click login as the sample people of `cairn demo`.
package enum SampleLoginFeature: Feature {
    package static let extensionPoints: [Any.Type] = [
        (any EndpointProvider.Type).self, (any LogInPageContributor.Type).self,
        (any PageContributor.Type).self,
    ]
}
