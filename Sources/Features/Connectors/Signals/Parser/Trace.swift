/// One channel in a window: its samples, or, if they are too many, the least and the greatest of
/// each bucket of time. Unlike decimation or a mean, that keeps every spike.
package struct Trace: Sendable {
    package let channel: EDFChannel
    /// The width of a bucket; `nil` if every sample is kept.
    package let bucketSeconds: Double?
    /// Of each sample, or where each bucket begins. Buckets without a sample are left out.
    package private(set) var times: [Double] = []
    private var lows: [Int32] = []
    private var highs: [Int32] = []
    private var bucket = -1
    private let span: Range<Double>
    private let points: Int

    /// - Parameter points: the number of buckets, at least 1.
    package init(_ channel: EDFChannel, span: Range<Double>, points: Int) {
        self.channel = channel
        self.span = span
        self.points = points
        let seconds = span.upperBound - span.lowerBound
        let fits = seconds * channel.rateHz <= Double(points) + 1e-4
        bucketSeconds = fits ? nil : seconds / Double(points)
    }

    /// In the channel's unit. An inverted channel stores its greatest value as the least.
    package var minima: [Double] { zip(lows, highs).map { min(value($0), value($1)) } }
    /// The same as `minima` if every sample is kept.
    package var maxima: [Double] { zip(lows, highs).map { max(value($0), value($1)) } }

    private func value(_ digital: Int32) -> Double { channel.physical(digital) }

    /// Takes the next data record.
    package mutating func add(_ record: EDFRecord) {
        let (start, samples) = channel.samples(of: record, in: span)
        guard let bucketSeconds else {
            times += samples.indices.map { start + Double($0) / channel.rateHz }
            lows += samples
            highs += samples
            return
        }
        // In samples since the window began.
        let first = (start - span.lowerBound) * channel.rateHz + 1e-4
        let width = bucketSeconds * channel.rateHz
        var index = 0
        while index < samples.count {
            let place = min(max(Int((first + Double(index)) / width), bucket, 0), points - 1)
            let next = (Double(place + 1) * width - first).rounded(.up)
            let end = max(Int(min(next, Double(samples.count))), index + 1)
            var low = samples[index]
            var high = samples[index]
            for sample in samples[index..<end] {
                low = min(low, sample)
                high = max(high, sample)
            }
            if place == bucket {
                low = min(low, lows.removeLast())
                high = max(high, highs.removeLast())
            } else {
                times.append(span.lowerBound + Double(place) * bucketSeconds)
            }
            lows.append(low)
            highs.append(high)
            bucket = place
            index = end
        }
    }
}
