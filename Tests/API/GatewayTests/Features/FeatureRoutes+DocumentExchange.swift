extension FeatureRoutes {
    static let documentExchange = FeatureRoutes()
}
