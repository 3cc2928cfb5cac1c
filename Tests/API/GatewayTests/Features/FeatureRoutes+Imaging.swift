extension FeatureRoutes {
    private static let dicomStudy = "/dicomweb/studies/{study}"
    private static let dicomSeries = dicomStudy + "/series/{series}"
    private static let dicomInstance = dicomSeries + "/instances/{instance}"

    private static let dicomReads: [String] = [
        "/dicomweb/studies", "/dicomweb/series", "/dicomweb/instances", dicomStudy + "/series",
        dicomStudy + "/instances", dicomSeries + "/instances", dicomStudy, dicomSeries,
        dicomInstance,
        dicomStudy + "/metadata", dicomSeries + "/metadata", dicomInstance + "/metadata",
        dicomInstance + "/frames/{frames}", dicomInstance + "/bulk/{path...}",
        dicomInstance + "/rendered", dicomInstance + "/frames/{frames}/rendered",
    ]

    static let imaging = FeatureRoutes(
        permissions: dicomReads.map { ("GET \($0)", "pcr") } + [
            ("POST /dicomweb/studies", "pc"), ("POST \(dicomStudy)", "pc"),
            ("GET /patients/{id}/imaging/{study}", "pc"),
        ],
        // They need stored DICOM files: ImagingTests asks each about a hidden and an absent study.
        apart: [
            "storeInstances", "storeStudyInstances", "searchDICOMStudies", "searchDICOMSeries",
            "searchDICOMInstances", "searchStudySeries", "searchStudyInstances",
            "searchSeriesInstances", "retrieveStudy", "retrieveSeries", "retrieveInstance",
            "retrieveStudyMetadata", "retrieveSeriesMetadata", "retrieveInstanceMetadata",
            "retrieveFrames", "retrieveBulkData", "renderInstance", "renderFrame", "imageViewer",
        ])
}
