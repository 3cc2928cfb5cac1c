extension FeatureRoutes {
    static let extracts = FeatureRoutes()
}
