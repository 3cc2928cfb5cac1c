extension FeatureRoutes {
    static let hl7v2 = FeatureRoutes()
}
