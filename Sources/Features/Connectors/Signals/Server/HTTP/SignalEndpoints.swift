package import CairnKit

extension SignalsFeature: EndpointProvider {
    private static let readers = Permissions.Rule.roles(Permissions.readers)
    private static let reading: Endpoint.Traits = [.onRecords, .inEmergencies, .onOneRecord]

    private static let refusals = [404, 410, 422]
    private static let rateQuery = span(usually: "to the end") + [channel(" (default: the ECG)")]
    private static let windowQuery: [APIOperation.Parameter] =
        span(usually: "10") + [
            channel("; may be repeated (default: all)"),
            .init(
                name: "points", summary: "The number of buckets (default: 1000).",
                schema: APISchema.number(1, SignalQuery.pointsMax)),
            .init(
                name: "annotations", summary: "Add its annotations, which reads the whole file.",
                schema: APISchema.flag),
        ]

    package static let endpoints: [Endpoint] = [
        .json(
            SignalRoutes.describe, name: "describeSignal", permission: readers, traits: reading,
            summary:
                "The channels and the length of an EDF or BDF file; type is DocumentReference or "
                + "Binary.",
            problems: refusals
        ) { try await SignalHandler($0).describe() },
        .json(
            SignalRoutes.window, name: "signalWindow", permission: readers, traits: reading,
            summary:
                "A time window in physical units: the samples, or the minimum and maximum of each "
                + "bucket.",
            query: windowQuery, problems: refusals
        ) { try await SignalHandler($0).window() },
        .json(
            SignalRoutes.annotations, name: "signalAnnotations", permission: readers,
            traits: reading,
            summary: "The annotations of an EDF+ or BDF+ file, by onset.",
            query: span(usually: "to the end"), problems: refusals
        ) { try await SignalHandler($0).annotations() },
        .json(
            SignalRoutes.heartRate, name: "signalHeartRate", permission: readers, traits: reading,
            summary: "The mean heart rate in an ECG channel, by Pan-Tompkins.", query: rateQuery,
            problems: refusals
        ) { try await SignalHandler($0).heartRate(storing: false) },
        .json(
            SignalRoutes.storeHeartRate, name: "storeHeartRate",
            permission: .roles(Permissions.treating),
            traits: .onRecords,
            summary: "Stores that heart rate as an Observation derived from the recording.",
            query: rateQuery, problems: refusals + [409, 412]
        ) { try await SignalHandler($0).heartRate(storing: true) },
        .page(
            "/patients/{id}/signals/{rid}", name: "signalViewer",
            permission: .rolesOrOwnRecord(Permissions.authors),
            traits: [.onRecords, .inEmergencies],
            summary: "Shows a recording, a window at a time.", problems: [404, 410]
        ) { try await SignalHandler($0).signalViewer() }.translatedForPatients,
    ]

    private static func span(usually usual: String) -> [APIOperation.Parameter] {
        [
            ("start", "Seconds since the first sample (default: 0)."),
            ("duration", "In seconds (default: \(usual))."),
        ]
        .map { .init(name: $0, summary: $1, schema: APISchema.decimal) }
    }

    private static func channel(_ more: String) -> APIOperation.Parameter {
        .init(
            name: "channel", summary: "A channel's number or label\(more).",
            schema: APISchema.string)
    }
}
