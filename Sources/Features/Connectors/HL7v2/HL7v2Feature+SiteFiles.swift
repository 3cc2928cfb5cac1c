package import FeatureKit

extension HL7v2Feature: SiteFileOwner {
    /// From an older copy of `hl7v2-results`, results are sent again. Without one, those that were
    /// still to be sent would be skipped.
    package static let siteFiles = [SiteFile("hl7v2-mapping.txt"), SiteFile("hl7v2-results")]
}
