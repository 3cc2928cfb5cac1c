import AccessPolicy
import FHIR
import FHIRAPI
import HTTPKit
import HTTPTypes
import Hummingbird
import Identity
import NodeSupport
import RecordStore
import SignalsParser

/// `/api/v1/signals`.
extension Handlers {
    func describeSignal(_ call: Call) async throws -> Response {
        try await answer(call, allowing: []) { _, recording, _ in
            let header = recording.header
            return JSONObject([
                "format": header.format, "start_local": header.start,
                "start_offset": Number(seconds: recording.timeline.originSeconds),
                "duration": Number(seconds: try await recording.seconds()),
                "records": header.recordCount, "record_duration": Number(header.recordSeconds),
                "has_annotations": header.hasAnnotations, "channels": header.channels.map(\.json),
                "ecg_channel": EDFChannel.rhythmLead(among: header.channels)?.number,
                "warnings": header.warnings,
            ])
        }
    }

    func signalWindow(_ call: Call) async throws -> Response {
        let allowed: Set = ["start", "duration", "channel", "points", "annotations"]
        return try await answer(call, allowing: allowed) { query, recording, _ in
            let channels = try query.channels(of: recording.header) ?? recording.header.channels
            guard channels.count * query.points <= SignalQuery.totalPointsMax else {
                throw NodeError(
                    .unprocessable,
                    "\(channels.count) channels of \(query.points) points exceed the limit of "
                        + "\(SignalQuery.totalPointsMax) points",
                    hint: "ask for fewer channels or points")
            }
            let span = try await query.span(of: recording, usually: SignalQuery.windowSeconds)
            let (traces, gaps) = try await recording.window(
                channels, span: span, points: query.points)
            var json = span.json
            json.add("channels", traces.map(\.json))
            json.add("gaps", gaps.map(\.json))
            if query.withAnnotations { json.add(contentsOf: try await recording.notes(in: span)) }
            return json
        }
    }

    func signalAnnotations(_ call: Call) async throws -> Response {
        try await answer(call, allowing: ["start", "duration"]) { query, recording, _ in
            let end = query.start + (query.duration ?? .infinity)
            return try await recording.notes(
                in: query.start == 0 && end.isInfinite ? nil : query.start..<end)
        }
    }

    /// GET calculates it; POST also stores it.
    func signalHeartRate(_ call: Call) async throws -> Response {
        try await answer(call, allowing: ["start", "duration", "channel"]) {
            query, recording, document in
            let header = recording.header
            let named = try query.channels(of: header)
            guard let channel = named?.first ?? EDFChannel.rhythmLead(among: header.channels),
                (named?.count ?? 1) == 1
            else {
                throw NodeError(
                    .unprocessable,
                    named == nil
                        ? "no channel is labelled as an ECG" : "several channels are named",
                    hint: "name one ECG channel by its number")
            }
            let rate = try await recording.heartRate(
                of: channel, span: try await query.span(of: recording))
            var json = rate.json
            if call.head.method == .post {
                json.add("observation", try await store(rate, recording, document, call))
            }
            return json
        }
    }

    private func store(
        _ rate: HeartRate, _ recording: Recording, _ document: RecordingDocument?, _ call: Call
    ) async throws -> String? {
        guard let document, let patient = document.json["subject"]?["reference"]?.string else {
            throw NodeError(
                .unprocessable, "a heart rate is stored only for a patient's DocumentReference",
                hint: "store the file with `cairn load --patient`")
        }
        // A copy is destroyed when its share ends, which would orphan the Observation.
        guard document.stored.sidecar.origin == nil else {
            throw NodeError(.conflict, "this recording belongs to another member")
        }
        guard
            let entry = recording.observation(
                rate, document: document.stored.row.reference,
                patient: patient, labels: document.json["meta"]?.items("security") ?? [])
        else {
            throw NodeError(
                .unprocessable, "no heartbeats were found, so nothing was stored",
                hint: "choose a longer window, or another channel")
        }
        let bundle = JSONObject(["resourceType": "Bundle", "type": "transaction", "entry": [entry]])
        let request = WriteRequest(caller: try call.requireCaller(), reader: try reader(call))
        guard
            case .written(let outcome) = try await records.bundle(bundle.bytes, request).entries
                .first
        else { return nil }
        return outcome.row?.reference
    }

    private func answer(
        _ call: Call, allowing parameters: Set<String>,
        _ body: (SignalQuery, Recording, RecordingDocument?) async throws -> JSONObject
    ) async throws -> Response {
        let query = try SignalQuery(call, allowing: parameters)
        let json = try await Recording.refusingMalformed {
            let (recording, document) = try await reader(call).recording(
                type: call.argument(0), id: try call.resourceID())
            return try await body(query, recording, document)
        }
        return Response.json(json.bytes, isFHIR: false)
    }
}

extension Range<Double> {
    fileprivate var json: JSONObject {
        JSONObject(["start": Number(seconds: lowerBound), "end": Number(seconds: upperBound)])
    }
}

extension EDFChannel {
    fileprivate var json: JSONObject {
        JSONObject(["number": number, "label": label, "unit": unit, "rate_hz": Number(rateHz)])
    }
}

extension Trace {
    fileprivate var json: JSONObject {
        var json = channel.json
        json.add("bucket", bucketSeconds.map { Number($0) })
        json.add("time", times.map(Number.init(seconds:)))
        json.add(bucketSeconds == nil ? "value" : "min", minima.map { Number($0) })
        if bucketSeconds != nil { json.add("max", maxima.map { Number($0) }) }
        return json
    }
}

extension HeartRate {
    fileprivate var json: JSONObject {
        var json = span.json
        json.add("channel", channel.json)
        json.add("beats_per_minute", perMinute.map { Number(($0 * 10).rounded() / 10) })
        json.add("beats", beatCount)
        json.add("analysed", Number(seconds: analysedSeconds))
        if beats.count == beatCount { json.add("beat_times", beats.map(Number.init(seconds:))) }
        return json
    }
}

extension Recording {
    fileprivate func notes(in span: Range<Double>?) async throws -> JSONObject {
        let (found, more) = try await annotations(in: span)
        let items = found.map {
            JSONObject([
                "onset": Number(seconds: $0.onset),
                "duration": $0.duration.map(Number.init(seconds:)), "text": $0.text,
            ])
        }
        return JSONObject(["annotations": items, "more_annotations": more])
    }
}
