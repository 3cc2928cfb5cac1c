package import FeatureKit

extension DevicesFeature: SiteFileOwner {
    package static let siteFiles = [SiteFile("mqtt.json", isSecret: true)]
}
