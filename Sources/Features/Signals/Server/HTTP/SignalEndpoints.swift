package import HTTPKit
import HTTPTypes

extension SignalsFeature: EndpointProvider {
    private static let path = "/api/v1/signals/{type}/{id}"
    private static let readers = Permissions.Rule.roles(Permissions.readers)
    private static let reading: Endpoint.Traits = [.onRecords, .inEmergencies, .onOneRecord]

    package static let endpoints: [Endpoint] = [
        Endpoint(
            .get, path, name: "describeSignal", permission: readers, traits: reading,
            documentation: .describeSignal
        ) { try await $0.describeSignal($1) },
        Endpoint(
            .get, path + "/window", name: "signalWindow", permission: readers, traits: reading,
            documentation: .signalWindow
        ) { try await $0.signalWindow($1) },
        Endpoint(
            .get, path + "/annotations", name: "signalAnnotations", permission: readers,
            traits: reading, documentation: .signalAnnotations
        ) { try await $0.signalAnnotations($1) },
        Endpoint(
            .get, path + "/heart-rate", name: "signalHeartRate", permission: readers,
            traits: reading,
            documentation: .heartRate("The mean heart rate in an ECG channel, by Pan-Tompkins.")
        ) { try await $0.signalHeartRate($1) },
        Endpoint(
            .post, path + "/heart-rate", name: "storeHeartRate",
            permission: .roles(Permissions.treating), traits: .onRecords,
            documentation: .heartRate(
                "Stores that heart rate as an Observation derived from the recording.",
                problems: [409, 412])
        ) { try await $0.signalHeartRate($1) },
        Endpoint(
            .get, "/patients/{id}/signals/{rid}", name: "signalViewer",
            permission: .rolesOrOwnRecord(Permissions.authors),
            traits: [.page, .onRecords, .inEmergencies],
            documentation: .page("Shows a recording, a window at a time.", problems: [404, 410])
        ) { try await $0.signalViewer($1) },
    ]
}

extension APIOperation {
    private typealias Members = [(String, JSONTree)]

    private static let real = JSONTree.object([("type", .text("number"))])
    private static let reals = APISchema.list(real)
    private static let refusals = [404, 410, 422]
    private static let span: Members = [("start", real), ("end", real)]

    private static let channel: Members = [
        ("number", APISchema.integer), ("label", APISchema.string), ("unit?", APISchema.string),
        ("rate_hz", real),
    ]

    private static let annotations: Members = [
        (
            "annotations?",
            APISchema.list(
                APISchema.object([("onset", real), ("duration?", real), ("text", APISchema.string)])
            )
        ), ("more_annotations?", APISchema.flag),
    ]

    private static func spanQuery(usually usual: String) -> [Parameter] {
        [
            Parameter(
                name: "start", summary: "Seconds since the first sample (default: 0).", schema: real
            ),
            Parameter(name: "duration", summary: "In seconds (default: \(usual)).", schema: real),
        ]
    }

    private static func channelQuery(_ more: String) -> Parameter {
        Parameter(
            name: "channel", summary: "A channel's number or label\(more).",
            schema: APISchema.string)
    }

    fileprivate static let describeSignal = one(
        "The channels and the length of an EDF or BDF file; type is DocumentReference or Binary.",
        json,
        APISchema.object([
            ("format", APISchema.string), ("start_local?", APISchema.string),
            ("start_offset", real), ("duration", real), ("records", APISchema.integer),
            ("record_duration", real), ("has_annotations", APISchema.flag),
            ("channels?", APISchema.list(APISchema.object(channel))),
            ("ecg_channel?", APISchema.integer), ("warnings?", APISchema.list(APISchema.string)),
        ]), problems: refusals)

    private static let trace = APISchema.object(
        channel + [("bucket?", real)] + ["time?", "value?", "min?", "max?"].map { ($0, reals) })

    private static let window: Members = [
        ("channels?", APISchema.list(trace)), ("gaps?", APISchema.list(APISchema.object(span))),
    ]

    fileprivate static let signalWindow = one(
        "A time window in physical units: the samples, or the minimum and maximum of each bucket.",
        json, APISchema.object(span + window + annotations),
        query: spanQuery(usually: "10") + [
            channelQuery("; may be repeated (default: all)"),
            Parameter(
                name: "points", summary: "The number of buckets (default: 1000).",
                schema: APISchema.number(1, SignalQuery.pointsMax)),
            Parameter(
                name: "annotations", summary: "Add its annotations, which reads the whole file.",
                schema: APISchema.flag),
        ], problems: refusals)

    fileprivate static let signalAnnotations = one(
        "The annotations of an EDF+ or BDF+ file, by onset.", json, APISchema.object(annotations),
        query: spanQuery(usually: "to the end"), problems: refusals)

    fileprivate static func heartRate(_ summary: String, problems: [Int] = []) -> APIOperation {
        let members: Members = [
            ("channel", APISchema.object(channel)), ("beats_per_minute?", real),
            ("beats", APISchema.integer), ("analysed", real), ("beat_times?", reals),
            ("observation?", APISchema.string),
        ]
        return one(
            summary, json, APISchema.object(span + members),
            query: spanQuery(usually: "to the end") + [channelQuery(" (default: the ECG)")],
            problems: refusals + problems)
    }
}
