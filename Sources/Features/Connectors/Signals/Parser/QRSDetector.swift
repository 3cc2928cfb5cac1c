/// Finds heartbeats in an ECG: Pan and Tompkins, "A real-time QRS detection algorithm", 1985.
///
/// The filters have the published lengths in seconds, at any sampling rate, and are centred, so
/// they delay nothing. The thresholds are those on the integrated signal.
struct QRSDetector {
    private let rateHz: Double
    private let filtered: [Double]
    private let slopes: [Double]
    private let energy: [Double]

    /// Noise has a kurtosis of 3, and a sine wave 1.5; QRS complexes make it far higher.
    private static let kurtosisMin = 4.5
    /// A fast rhythm has a low kurtosis too. Unlike noise, it repeats its shape.
    private static let fastMin = (kurtosis: 2.0, correlation: 0.8, pairs: 6)

    init(_ samples: [Double], rateHz: Double) {
        self.rateHz = rateHz
        func mean(_ values: [Double], seconds: Double) -> [Double] {
            Self.movingMean(values, reach: Int((seconds * rateHz / 2 - 0.5).rounded()))
        }
        // The band of about 5 to 15 Hz.
        let low = mean(mean(samples, seconds: 0.03), seconds: 0.03)
        let band = zip(low, mean(low, seconds: 0.16)).map { $0 - $1 }
        let step = max(1, Int((0.005 * rateHz).rounded()))
        let last = band.count - 1
        func rise(_ index: Int, _ reach: Int) -> Double {
            band[min(index + reach, last)] - band[max(index - reach, 0)]
        }
        filtered = band
        slopes = band.indices.map { abs(2 * rise($0, step) + rise($0, 2 * step)) }
        energy = mean(slopes.map { $0 * $0 }, seconds: 0.15)
    }

    /// The indices of the R waves; none in a signal that is flat or mostly noise.
    func beats() -> [Int] {
        // Below one step of the converter there is no signal.
        guard filtered.contains(where: { abs($0) >= 1 }) else { return [] }
        let beats = candidates()
        let kurtosis = kurtosis
        let isECG =
            kurtosis > Self.kurtosisMin
            || kurtosis > Self.fastMin.kurtosis && correlation(beats) > Self.fastMin.correlation
        return isECG ? beats : []
    }

    private func candidates() -> [Int] {
        // The median of several learning phases, so that one artefact does not set the level.
        let maxima = stride(from: 0, to: energy.count, by: samples(2)).map {
            energy[$0...].prefix(samples(2)).max() ?? 0
        }.sorted()
        var signal = maxima[maxima.count / 2]
        var noise = 0.0
        var beats = [Int]()
        var skipped = [Int]()
        var threshold: Double { noise + 0.25 * (signal - noise) }
        for peak in peaks() {
            while let last = beats.last, let usual = Self.usualInterval(beats),
                Double(peak - last) > 1.66 * usual,
                let missed = skipped.max(by: { energy[$0] < energy[$1] }),
                energy[missed] > threshold / 2
            {
                signal += 0.25 * (energy[missed] - signal)
                beats.append(missed)
                skipped.removeAll { $0 <= missed || isTWave($0, after: missed) }
            }
            let isT = beats.last.map { isTWave(peak, after: $0) } ?? false
            if energy[peak] > threshold, !isT {
                signal += 0.125 * (min(energy[peak], 3 * signal) - signal)
                beats.append(peak)
                skipped = []
            } else {
                noise += 0.125 * (min(energy[peak], signal) - noise)
                if !isT { skipped.append(peak) }
            }
        }
        return beats.map { beat in
            around(beat, 0.075).max { abs(filtered[$0]) < abs(filtered[$1]) } ?? beat
        }
    }

    private var kurtosis: Double {
        let (second, fourth) = filtered.reduce((0.0, 0.0)) { sums, value in
            let square = value * value
            return (sums.0 + square, sums.1 + square * square)
        }
        return fourth * Double(filtered.count) / (second * second)
    }

    /// The median correlation of the 300 ms around a beat with those around the next one.
    private func correlation(_ beats: [Int]) -> Double {
        func dot(_ one: Int, _ other: Int) -> Double {
            zip(filtered[around(one, 0.15)], filtered[around(other, 0.15)]).reduce(0) {
                $0 + $1.0 * $1.1
            }
        }
        let all = zip(beats, beats.dropFirst()).map {
            dot($0, $1) / (dot($0, $0) * dot($1, $1)).squareRoot()
        }.sorted()
        return all.count < Self.fastMin.pairs ? 0 : all[all.count / 2]
    }

    /// Maxima of the integrated signal that are the highest within the refractory period, 200 ms.
    private func peaks() -> [Int] {
        var peaks: [Int] = []
        for index in energy.indices.dropFirst().dropLast()
        where energy[index] > energy[index - 1] && energy[index] >= energy[index + 1] {
            if let last = peaks.last, index - last < samples(0.2) {
                if energy[index] > energy[last] { peaks[peaks.count - 1] = index }
            } else {
                peaks.append(index)
            }
        }
        return peaks
    }

    /// A wave within 360 ms of a beat, with less than half of its slope.
    private func isTWave(_ peak: Int, after beat: Int) -> Bool {
        func slope(_ index: Int) -> Double { slopes[around(index, 0.075)].max() ?? 0 }
        return peak - beat < samples(0.36) && slope(peak) < slope(beat) / 2
    }

    /// The mean of the last eight RR intervals.
    private static func usualInterval(_ beats: [Int]) -> Double? {
        let recent = beats.suffix(9)
        guard recent.count > 1, let first = recent.first, let last = recent.last else { return nil }
        return Double(last - first) / Double(recent.count - 1)
    }

    private func samples(_ seconds: Double) -> Int { Int((seconds * rateHz).rounded()) }

    private func around(_ index: Int, _ seconds: Double) -> Range<Int> {
        (index - samples(seconds)..<index + samples(seconds) + 1).clamped(to: energy.indices)
    }

    private static func movingMean(_ values: [Double], reach: Int) -> [Double] {
        var sums = [0.0]
        sums.reserveCapacity(values.count + 1)
        for value in values { sums.append(sums[sums.count - 1] + value) }
        return values.indices.map {
            let first = max($0 - reach, 0)
            let end = min($0 + reach + 1, values.count)
            return (sums[end] - sums[first]) / Double(end - first)
        }
    }
}
