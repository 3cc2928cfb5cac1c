import CairnKit
import SignalsParser

/// `/api/v1/signals`.
struct SignalHandler: RouteHandler {
    let context: RouteContext

    func describe() async throws -> RecordingFacts {
        try await withRecording { _, recording, _ in
            let header = recording.header
            return RecordingFacts(
                format: header.format, startLocal: header.start,
                startOffset: recording.timeline.originSeconds.toMicrosecond,
                duration: try await recording.seconds().toMicrosecond,
                recordDuration: header.recordSeconds, records: header.recordCount,
                hasAnnotations: header.hasAnnotations,
                channels: filled(header.channels.map(\.facts)),
                ecgChannel: EDFChannel.rhythmLead(among: header.channels)?.number,
                warnings: filled(header.warnings))
        }
    }

    func window() async throws -> SignalWindow {
        try await withRecording { query, recording, _ in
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
            let notes = query.withAnnotations ? try await recording.notes(in: span) : nil
            return SignalWindow(
                start: span.lowerBound.toMicrosecond, end: span.upperBound.toMicrosecond,
                channels: filled(traces.map(\.facts)),
                gaps: filled(
                    gaps.map {
                        .init(start: $0.lowerBound.toMicrosecond, end: $0.upperBound.toMicrosecond)
                    }),
                annotations: notes?.annotations, more: notes?.more)
        }
    }

    func annotations() async throws -> AnnotationList {
        try await withRecording { query, recording, _ in
            let end = query.start + (query.duration ?? .infinity)
            return try await recording.notes(
                in: query.start == 0 && end.isInfinite ? nil : query.start..<end)
        }
    }

    func heartRate(storing: Bool) async throws -> RateFacts {
        try await withRecording { query, recording, document in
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
            return RateFacts(
                start: rate.span.lowerBound.toMicrosecond, end: rate.span.upperBound.toMicrosecond,
                analysed: rate.analysedSeconds.toMicrosecond, channel: rate.channel.facts,
                perMinute: rate.perMinute.map { ($0 * 10).rounded() / 10 }, beats: rate.beatCount,
                beatTimes: rate.beats.count == rate.beatCount
                    ? filled(rate.beats.map(\.toMicrosecond)) : nil,
                observation: storing ? try await store(rate, recording, document) : nil)
        }
    }

    private func store(_ rate: HeartRate, _ recording: Recording, _ document: RecordingDocument?)
        async throws -> String?
    {
        guard let document, let patient = document.json.reference("subject")?.literal else {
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
        return try await reader.commit([entry]).first?.row?.reference
    }

    private func withRecording<Answer>(
        _ body: (SignalQuery, Recording, RecordingDocument?) async throws -> Answer
    ) async throws -> Answer {
        let query = try SignalQuery(try parameters)
        return try await Recording.refusingMalformed {
            let (recording, document) = try await RecordingReader(reader).recording(
                type: call.argument(0), id: try call.resourceID())
            return try await body(query, recording, document)
        }
    }
}

private func filled<Value: Collection>(_ value: Value) -> Value? { value.isEmpty ? nil : value }

extension EDFChannel {
    fileprivate var facts: ChannelFacts {
        ChannelFacts(number: number, label: filled(label), unit: filled(unit), rateHz: rateHz)
    }
}

extension Trace {
    fileprivate var facts: ChannelFacts {
        var facts = channel.facts
        facts.bucket = bucketSeconds
        facts.time = filled(times.map(\.toMicrosecond))
        if bucketSeconds == nil {
            facts.value = filled(minima)
        } else {
            facts.min = filled(minima)
            facts.max = filled(maxima)
        }
        return facts
    }
}

extension Recording {
    fileprivate func notes(in span: Range<Double>?) async throws -> AnnotationList {
        let (found, more) = try await annotations(in: span)
        let entries = found.map {
            AnnotationList.Entry(
                onset: $0.onset.toMicrosecond, duration: $0.duration?.toMicrosecond,
                text: filled($0.text))
        }
        return AnnotationList(annotations: filled(entries), more: more)
    }
}
