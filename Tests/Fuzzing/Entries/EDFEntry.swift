import SignalsParser

/// EDF and BDF: the header, time stamps, annotations, downsampling and beat detection.
enum EDFEntry {
    static func run(_ bytes: [UInt8]) throws -> Bool {
        _ = EDFHeader.recognises(bytes)
        do {
            try read(bytes)
            return true
        } catch is EDFError { return false }
    }

    private static func read(_ bytes: [UInt8]) throws {
        let header = try EDFHeader(parsing: bytes, fileBytes: bytes.count)
        let timeline = try EDFTimeline(header, firstRecord: bytes[header.range(ofRecords: 0..<1)])
        let records = try timeline.records(
            in: bytes[header.range(ofRecords: 0..<header.recordCount)], from: 0)
        var end = 0.0
        for record in records {
            _ = (try timeline.annotations(in: record), try timeline.gap(before: record, since: end))
            end = record.onset + header.recordSeconds
        }
        for channel in header.channels {
            let span = 0..<max(end, 0.001)
            var trace = Trace(channel, span: span, points: 64)
            var rate = HeartRate(channel, span: span)
            for record in records {
                trace.add(record)
                rate?.add(record)
            }
            rate?.endBlock()
            let numbers = trace.times + trace.minima + trace.maxima + [rate?.perMinute ?? 0]
            guard numbers.allSatisfy(\.isFinite) else {
                throw BrokenPromise("a value is not finite")
            }
            guard trace.bucketSeconds == nil || trace.times.count <= 64 else {
                throw BrokenPromise("a window has more buckets than were asked for")
            }
        }
    }
}
