extension FeatureRoutes {
    static let devices = FeatureRoutes()
}
