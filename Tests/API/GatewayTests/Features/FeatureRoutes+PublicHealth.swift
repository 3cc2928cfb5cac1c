extension FeatureRoutes {
    static let publicHealth = FeatureRoutes()
}
