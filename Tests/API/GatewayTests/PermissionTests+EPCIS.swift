extension PermissionTests {
    static let epcisRoutes: [(route: String, who: String)] = [
        ("POST /epcis/capture", "asP"),
        ("GET /epcis/capture", "asP"),
        ("GET /epcis/capture/{captureID}", "asP"),
        ("OPTIONS /epcis/capture", "asP"),
        ("POST /epcis/events", "asP"),
        ("GET /epcis/events", "asP"),
        ("GET /epcis/events/{eventID}", "asP"),
        ("OPTIONS /epcis/events", "asP"),
        ("GET /epcis/epcs/{epc}/events", "asP"),
        ("GET /epcis/eventTypes/{eventType}/events", "asP"),
        ("GET /epcis/bizSteps/{bizStep}/events", "asP"),
        ("GET /epcis/dispositions/{disposition}/events", "asP"),
        ("GET /epcis/readPoints/{readPoint}/events", "asP"),
        ("GET /epcis/bizLocations/{bizLocation}/events", "asP"),
    ]
}
