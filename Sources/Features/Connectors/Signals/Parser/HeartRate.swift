/// The mean heart rate of an ECG channel over a span of any length, in blocks of 30 seconds.
package struct HeartRate: Sendable {
    /// Sampling rates at which QRS complexes are looked for.
    package static let ratesHz = 50.0...100_000.0
    /// More beats are counted, but not listed.
    package static let listedBeatsMax = 2_000

    package let channel: EDFChannel
    package let span: Range<Double>
    package private(set) var beatCount = 0
    /// Times of the first R waves.
    package private(set) var beats: [Double] = []
    /// The sum of the RR intervals that count.
    package private(set) var analysedSeconds = 0.0
    private var intervalCount = 0
    /// Samples that are averaged into one, for 250 to 500 Hz.
    private let factor: Int
    private var block: [Double] = []
    private var blockStart = 0.0
    private var pending = (sum: 0.0, count: 0)

    private static let blockSeconds = 30.0
    /// A longer interval is taken for lost contact.
    private static let intervalSecondsMax = 3.0

    /// `nil` if the channel's rate is outside `ratesHz`.
    package init?(_ channel: EDFChannel, span: Range<Double>) {
        guard Self.ratesHz.contains(channel.rateHz) else { return nil }
        self.channel = channel
        self.span = span
        factor = max(1, Int(channel.rateHz / 250))
    }

    /// Beats a minute, after `endBlock`; `nil` with fewer than two RR intervals.
    package var perMinute: Double? {
        intervalCount < 2 ? nil : 60 * Double(intervalCount) / analysedSeconds
    }

    private var rateHz: Double { channel.rateHz / Double(factor) }

    /// Takes the next data record.
    package mutating func add(_ record: EDFRecord) {
        let (start, samples) = channel.samples(of: record, in: span)
        let blockCount = Int(Self.blockSeconds * rateHz)
        for (index, sample) in samples.enumerated() {
            if block.isEmpty, pending.count == 0 {
                blockStart = start + Double(index) / channel.rateHz
            }
            pending = (pending.sum + Double(sample), pending.count + 1)
            guard pending.count == factor else { continue }
            block.append(pending.sum / Double(factor))
            pending = (0, 0)
            if block.count == blockCount { endBlock() }
        }
    }

    /// Analyses what was added. Call it at each gap and at the end: no interval spans two blocks.
    package mutating func endBlock() {
        defer {
            block = []
            pending = (0, 0)
        }
        guard Double(block.count) >= 2 * rateHz else { return }
        let found = QRSDetector(block, rateHz: rateHz).beats().map {
            blockStart + Double($0) / rateHz
        }
        beatCount += found.count
        beats += found.prefix(Self.listedBeatsMax - beats.count)
        for (beat, next) in zip(found, found.dropFirst())
        where next - beat <= Self.intervalSecondsMax {
            intervalCount += 1
            analysedSeconds += next - beat
        }
    }
}
