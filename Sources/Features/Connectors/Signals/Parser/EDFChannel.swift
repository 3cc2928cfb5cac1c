/// An ordinary signal of a recording.
package struct EDFChannel: Sendable {
    /// From 1, without the annotation signals.
    package let number: Int
    package let label: String
    /// Empty where the file names none, or has no calibration.
    package let unit: String
    package let rateHz: Double
    /// In each data record.
    package let sampleCount: Int
    let isCalibrated: Bool
    private let offset: Int
    private let sampleBytes: Int
    private let gain: Double
    private let zero: Double
    /// The power of ten that keeps two digits more than the channel resolves.
    private let precision: Double

    init(
        number: Int, label: String, unit: String, physical: (min: Double, max: Double),
        digital: (min: Double, max: Double), range: Range<Int>, sampleBytes: Int,
        recordSeconds: Double
    ) {
        self.number = number
        self.sampleBytes = sampleBytes
        offset = range.lowerBound
        self.label = label.isEmpty ? "Channel \(number)" : label
        sampleCount = range.count / sampleBytes
        rateHz = Double(sampleCount) / recordSeconds
        isCalibrated = physical.min != physical.max && abs(digital.max - digital.min) >= 1
        self.unit = isCalibrated ? unit : ""
        gain = isCalibrated ? (physical.max - physical.min) / (digital.max - digital.min) : 1
        zero = isCalibrated ? physical.min - digital.min * gain : 0
        var precision = 1.0
        while precision * abs(gain) < 100, precision < 1e22 { precision *= 10 }
        self.precision = precision
    }

    /// Whether its label names an ECG, or one of the twelve leads.
    private var isECG: Bool {
        let words = Self.words(label)
        let name = words.filter { $0 != "LEAD" && $0 != "ML" }.joined(separator: " ")
        return words.contains { $0.hasPrefix("ECG") || $0.hasPrefix("EKG") }
            || Self.leads.contains(name)
    }

    /// Whether it is named as the contacts of an intracranial electrode are: `A1`, `V3`.
    private var isContact: Bool {
        label.first?.isLetter == true && Int(label.dropFirst()) != nil
    }

    /// The ECG channels. `V1` to `V6` are not among them beside contacts such as `V7` or `A1`.
    package static func ecg(among channels: [Self]) -> [Self] {
        let hasContacts = channels.contains { $0.isContact && !$0.isECG }
        return channels.filter { $0.isECG && !(hasContacts && $0.isContact) }
    }

    /// Whether its label names another electrical signal, whose sharp waves would pass for beats.
    package var isOtherThanECG: Bool {
        !isECG && ["EEG", "EOG", "EMG", "ERG", "MEG"].contains(where: label.uppercased().hasPrefix)
    }

    private static let leads: Set<String> = [
        "I", "II", "III", "AVR", "AVL", "AVF", "V1", "V2", "V3", "V4", "V5", "V6", "MLII",
    ]

    private static func words(_ label: String) -> [String] {
        label.uppercased().split { !$0.isLetter && !$0.isNumber }.map(String.init)
    }

    /// The channel to take a heart rate from: lead II, or else the first ECG.
    package static func rhythmLead(among channels: [Self]) -> Self? {
        let leads = ecg(among: channels).filter { HeartRate.ratesHz.contains($0.rateHz) }
        return leads.first { words($0.label).contains { $0 == "II" || $0 == "MLII" } }
            ?? leads.first
    }

    /// A stored sample in the channel's unit.
    package func physical(_ digital: Int32) -> Double {
        ((Double(digital) * gain + zero) * precision).rounded() / precision
    }

    /// The stored samples of a data record that lie in a span of seconds.
    ///
    /// - Returns: them, and the time of the first.
    package func samples(of record: EDFRecord, in span: Range<Double>) -> (Double, [Int32]) {
        func index(_ time: Double) -> Int {
            // A sample at a bound must not slip past it by a rounding error.
            let exact = ((time - record.onset) * rateHz - 1e-4).rounded(.up)
            return Int(min(max(exact, 0), Double(sampleCount)))
        }
        let first = index(span.lowerBound)
        let end = index(span.upperBound)
        let width = sampleBytes
        let shift = Int32(32 - 8 * sampleBytes)
        let samples = record.bytes.withUnsafeBufferPointer { bytes in
            (first..<end).map { index in
                let at = offset + index * width
                let high = width == 3 ? Int32(bytes[at + 2]) << 16 : 0
                // Little-endian two's complement: the shifts extend the sign.
                let bits = Int32(bytes[at]) | Int32(bytes[at + 1]) << 8 | high
                return (bits &<< shift) &>> shift
            }
        }
        return (record.onset + Double(first) / rateHz, samples)
    }
}
