extension FeatureRoutes {
    static let intake = FeatureRoutes()
}
