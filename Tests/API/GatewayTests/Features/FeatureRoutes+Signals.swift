extension FeatureRoutes {
    private static let recording = "/api/v1/signals/{type}/{id}"

    static let signals = FeatureRoutes(
        permissions: ["", "/window", "/annotations", "/heart-rate"].map {
            ("GET \(recording)\($0)", "pcr")
        } + [("POST \(recording)/heart-rate", "p"), ("GET /patients/{id}/signals/{rid}", "pc")],
        // They need a stored recording: SignalsTests asks each about a hidden and an absent one.
        apart: [
            "describeSignal", "signalWindow", "signalAnnotations", "signalHeartRate",
            "storeHeartRate", "signalViewer",
        ])
}
