/// An event of an EDF+ recording.
package struct EDFAnnotation: Equatable, Sendable {
    /// Seconds since the first sample.
    package let onset: Double
    package let duration: Double?
    package let text: String
}

/// One data record: some seconds of every signal.
package struct EDFRecord: Sendable {
    /// Seconds since the first sample.
    package let onset: Double
    let bytes: ArraySlice<UInt8>
    let index: Int
}

/// Gives data records and annotations their times, in seconds since the first sample.
package struct EDFTimeline: Sendable {
    package let header: EDFHeader
    /// From the header's start time to the first sample; EDF+ keeps fractions of a second here.
    package let originSeconds: Double

    /// A time-stamped annotation list (TAL): `+onset[␕duration]␔text␔…␀`.
    private typealias List = (onset: Double, duration: Double?, texts: ArraySlice<UInt8>)

    package init(_ header: EDFHeader, firstRecord: ArraySlice<UInt8>) throws(EDFError) {
        self.header = header
        originSeconds = try Self.stamp(header, firstRecord, index: 0) ?? 0
    }

    /// Cuts whole data records.
    ///
    /// - Parameter first: the index of the first one in the file.
    package func records(in bytes: ArraySlice<UInt8>, from first: Int) throws(EDFError)
        -> [EDFRecord]
    {
        var records: [EDFRecord] = []
        for place in 0..<bytes.count / header.recordBytes {
            let record = bytes.dropFirst(place * header.recordBytes).prefix(header.recordBytes)
            let index = first + place
            var onset = Double(index) * header.recordSeconds
            if header.isDiscontinuous {
                guard let stamp = try Self.stamp(header, record, index: index) else {
                    throw EDFError("data record \(index + 1) has no time-keeping annotation")
                }
                onset = stamp - originSeconds
            }
            records.append(EDFRecord(onset: onset, bytes: record, index: index))
        }
        return records
    }

    /// The time without data before a record, if there is any.
    ///
    /// - Parameter end: of the record before it.
    /// - Throws: if the two overlap.
    package func gap(before record: EDFRecord, since end: Double) throws(EDFError) -> Range<Double>?
    {
        guard !header.channels.isEmpty else { return nil }
        // Writers round their time stamps.
        let tolerance = min(header.recordSeconds / 10, 0.002)
        guard record.onset >= end - tolerance else {
            throw EDFError("data record \(record.index + 1) begins before the previous one ends")
        }
        return record.onset > end + tolerance ? end..<record.onset : nil
    }

    /// Checks and visits the annotations that a record stores, about any time of the recording.
    /// One record may have millions, so none are kept.
    package func annotations(in record: EDFRecord, _ visit: (EDFAnnotation) -> Void = { _ in })
        throws(EDFError)
    {
        for range in header.annotationRanges {
            var rest = record.bytes.dropFirst(range.lowerBound).prefix(range.count)
            while let list = rest.popPart(separator: 0) {
                let parsed = try Self.parse(list, index: record.index)
                var texts = parsed.texts
                while let text = texts.popPart(separator: 0x14).map(Fields.text) {
                    guard !text.isEmpty else { continue }
                    let onset = parsed.onset - originSeconds
                    visit(EDFAnnotation(onset: onset, duration: parsed.duration, text: text))
                }
            }
        }
    }

    /// The first list of a record has an empty text, and says when the record begins.
    private static func stamp(_ header: EDFHeader, _ record: ArraySlice<UInt8>, index: Int)
        throws(EDFError) -> Double?
    {
        guard let range = header.annotationRanges.first else { return nil }
        var bytes = record.dropFirst(range.lowerBound).prefix(range.count)
        guard let first = bytes.popPart(separator: 0) else { return nil }
        let list = try parse(first, index: index)
        return list.texts.isEmpty || list.texts.first == 0x14 ? list.onset : nil
    }

    private static func parse(_ list: ArraySlice<UInt8>, index: Int) throws(EDFError) -> List {
        let head = list.prefix { $0 != 0x14 }
        let times = head.split(separator: 0x15, maxSplits: 2).map {
            Double(String(decoding: $0, as: UTF8.self)) ?? .nan
        }
        guard head.count < list.count, (1...2).contains(times.count),
            times.allSatisfy({ abs($0) <= EDFLimits.secondsMax }), times.count == 1 || times[1] >= 0
        else {
            throw EDFError(
                "an annotation in data record \(index + 1) has no valid onset or duration")
        }
        return (times[0], times.dropFirst().first, list.dropFirst(head.count + 1))
    }
}

extension ArraySlice<UInt8> {
    /// Removes the next run of bytes between separators; `nil` if there is none.
    fileprivate mutating func popPart(separator: UInt8) -> Self? {
        let rest = drop { $0 == separator }
        let part = rest.prefix { $0 != separator }
        self = rest.dropFirst(part.count)
        return part.isEmpty ? nil : part
    }
}
