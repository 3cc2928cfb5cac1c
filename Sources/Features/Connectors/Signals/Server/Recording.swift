import CairnKit
import SignalsParser

/// An EDF or BDF file, of which only the data records that are asked for are read.
struct Recording: Sendable {
    /// Gives a range of the file's bytes.
    typealias Source = @Sendable (Range<Int>) async throws -> [UInt8]

    let timeline: EDFTimeline
    private let source: Source

    /// What one request may read: a day of 32 channels at 256 Hz has 1.4 GB.
    static let readBytesMax = 2 << 30
    /// What it holds in memory at once, unless one data record is larger.
    private static let pieceBytes = 1 << 20
    /// The limit on annotations, and on gaps, in one response.
    static let listedMax = 10_000
    /// An annotation is a few words.
    private static let annotationBytesMax = 4 << 20

    var header: EDFHeader { timeline.header }

    /// - Throws: `EDFError` if the file is malformed, as do all functions here.
    init(sizeBytes: Int, source: @escaping Source) async throws {
        let length = try EDFHeader.length(await source(0..<min(EDFLimits.blockBytes, sizeBytes)))
        let header = try EDFHeader(
            parsing: await source(0..<min(length, sizeBytes)), fileBytes: sizeBytes)
        let first = header.hasAnnotations ? try await source(header.range(ofRecords: 0..<1)) : []
        timeline = try EDFTimeline(header, firstRecord: first[...])
        self.source = source
    }

    init(_ bytes: [UInt8]) async throws {
        try await self.init(sizeBytes: bytes.count) { Array(bytes[$0]) }
    }

    /// Turns the parser's errors into refusals.
    static func refusingMalformed<Result>(_ body: () async throws -> Result) async throws -> Result
    {
        do { return try await body() } catch let error as EDFError {
            throw NodeError(.unprocessable, "invalid EDF or BDF file: \(error.reason)")
        }
    }

    /// From the first sample to the end, with gaps. A file without channels ends with its last
    /// annotation.
    func seconds() async throws -> Double {
        guard header.channels.isEmpty else {
            return max(try await onset(of: header.recordCount - 1), 0) + header.recordSeconds
        }
        var end = 0.0
        try await scan(0..<header.recordCount) { record, _ in
            try timeline.annotations(in: record) { end = max(end, $0.onset + ($0.duration ?? 0)) }
        }
        return end
    }

    /// Some channels in a span of seconds, and the parts of that span which lie between records.
    func window(_ channels: [EDFChannel], span: Range<Double>, points: Int) async throws
        -> (traces: [Trace], gaps: [Range<Double>])
    {
        var traces = channels.map { Trace($0, span: span, points: points) }
        var gaps: [Range<Double>] = []
        guard !channels.isEmpty else { return (traces, gaps) }
        try await scan(try await records(in: span)) { record, gap in
            if let gap, gap.overlaps(span) { gaps.append(gap.clamped(to: span)) }
            guard gaps.count <= Self.listedMax else {
                throw NodeError(
                    .unprocessable, "the window has more than \(Self.listedMax) gaps",
                    hint: "ask for a shorter one")
            }
            for index in traces.indices { traces[index].add(record) }
        }
        return (traces, gaps)
    }

    func heartRate(of channel: EDFChannel, span: Range<Double>) async throws -> HeartRate {
        guard !channel.isOtherThanECG else {
            throw NodeError(.unprocessable, "channel \(channel.number) is not an ECG, by its label")
        }
        guard var rate = HeartRate(channel, span: span) else {
            throw NodeError(
                .unprocessable,
                "channel \(channel.number) is sampled at \(channel.rateHz) Hz; a heart rate needs "
                    + "\(Int(HeartRate.ratesHz.lowerBound)) to \(Int(HeartRate.ratesHz.upperBound))"
            )
        }
        try await scan(try await records(in: span)) { record, gap in
            if gap != nil { rate.endBlock() }
            rate.add(record)
        }
        rate.endBlock()
        return rate
    }

    /// The annotations that touch a span, by onset. Any record may hold them, so all are read.
    func annotations(in span: Range<Double>? = nil) async throws
        -> (found: [EDFAnnotation], more: Bool)
    {
        var found = [EDFAnnotation]()
        var more = false
        var bytes = 0
        guard header.hasAnnotations else { return (found, more) }
        try await scan(0..<header.recordCount) { record, _ in
            try timeline.annotations(in: record) { one in
                if let span, !span.contains(one.onset),
                    !(one.onset..<one.onset + (one.duration ?? 0)).overlaps(span)
                {
                    return
                }
                bytes += one.text.utf8.count
                more = found.count == Self.listedMax || bytes > Self.annotationBytesMax
                if !more { found.append(one) }
            }
        }
        return (found.sorted { $0.onset < $1.onset }, more)
    }

    /// The records that touch a span; with gaps also those around it, which bound the gaps.
    private func records(in span: Range<Double>) async throws -> Range<Int> {
        let end = try await count(before: span.upperBound) + (header.isDiscontinuous ? 1 : 0)
        let first = max(try await count(before: span.lowerBound) - 1, 0)
        return first..<max(first, min(end, header.recordCount))
    }

    /// How many records begin before a time, by bisection.
    private func count(before time: Double) async throws -> Int {
        var low = 0
        var high = header.recordCount
        while low < high {
            let middle = (low + high) / 2
            if try await onset(of: middle) < time { low = middle + 1 } else { high = middle }
        }
        return low
    }

    private func onset(of index: Int) async throws -> Double {
        guard header.isDiscontinuous else { return Double(index) * header.recordSeconds }
        return try await read(index..<index + 1).first?.onset ?? 0
    }

    private func read(_ records: Range<Int>) async throws -> [EDFRecord] {
        let bytes = try await source(header.range(ofRecords: records))
        return try timeline.records(in: bytes[...], from: records.lowerBound)
    }

    /// Visits records in order, each with the gap before it.
    private func scan(_ records: Range<Int>, _ visit: (EDFRecord, Range<Double>?) throws -> Void)
        async throws
    {
        let bytes = header.range(ofRecords: records).count
        guard bytes <= Self.readBytesMax else {
            throw NodeError(
                .unprocessable,
                "this would read \(bytes >> 20) MiB; the limit is \(Self.readBytesMax >> 20) MiB",
                hint: "ask for a shorter window, without annotations")
        }
        let step = max(1, Self.pieceBytes / header.recordBytes)
        var end: Double?
        for first in stride(from: records.lowerBound, to: records.upperBound, by: step) {
            try Task.checkCancellation()
            for record in try await read(first..<min(first + step, records.upperBound)) {
                try visit(record, try end.flatMap { try timeline.gap(before: record, since: $0) })
                end = record.onset + header.recordSeconds
            }
            await Task.yield()
        }
    }
}
