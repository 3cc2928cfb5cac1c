extension FeatureRoutes {
    static let imaging = FeatureRoutes()
}
