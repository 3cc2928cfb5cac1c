extension FeatureRoutes {
    static let hl7v2 = FeatureRoutes(
        permissions: [
            ("GET /api/v1/hl7v2/results/{id}", "p"), ("GET /api/v1/hl7v2/interfaces", "au"),
            ("POST /api/v1/hl7v2/interfaces/{id}", "a"), ("GET /interfaces", "au"),
            ("POST /interfaces/{id}", "a"), ("GET /parked-messages/{id}", "p"),
            ("GET /api/v1/hl7v2/messages", "au"), ("GET /api/v1/hl7v2/messages/{id}", "au"),
            ("POST /api/v1/hl7v2/messages/{id}/replay", "a"),
            ("GET /hl7-messages", "au"), ("GET /hl7-messages/{id}", "au"),
            ("POST /hl7-messages/{id}", "a"),
        ],
        apart: [
            // The family has no DiagnosticReport. Records are read as by `GET /fhir/{type}/{id}`.
            "readResultAsHL7v2",
            // They name no record.
            "hl7v2Interfaces", "actOnHL7v2Interface", "interfacesPage", "interfacesPageSubmit",
            // It takes a parked message: InterfaceAccessTests asks for a hidden one.
            "parkedMessagePage",
            // They take logged messages: MessageLogTests asks for hidden and erased ones.
            "hl7v2Messages", "hl7v2Message", "replayHL7v2Message", "messageLogPage",
            "loggedMessagePage", "loggedMessagePageSubmit",
        ])
}
