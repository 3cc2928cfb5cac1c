extension FeatureRoutes {
    static let clinicalDocuments = FeatureRoutes()
}
