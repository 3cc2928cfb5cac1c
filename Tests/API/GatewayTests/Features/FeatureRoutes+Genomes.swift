extension FeatureRoutes {
    static let genomes = FeatureRoutes()
}
