import Foundation
import TestSupport

/// Writes EDF and BDF files with data records of one second.
struct SampleEDF {
    struct Channel {
        var label = "ECG II"
        var rateHz = 250
        var physical = ("-32768", "32767")
        var samples: [Int]
    }

    var channels: [Channel]
    var patient = "X X X X"
    var isBDF = false
    /// Of each record; they make the file EDF+D.
    var onsets: [Double]?
    /// Annotation lists that follow the first record's time stamp.
    var notes = ""
    var declaredRecords: String?

    var bytes: [UInt8] {
        let (width, name) = isBDF ? (3, "BDF") : (2, "EDF")
        let records = channels[0].samples.count / channels[0].rateHz
        let all = channels + [Channel(label: "\(name) Annotations", rateHz: 40, samples: [])]
        let limit = isBDF ? 1 << 23 : 1 << 15
        func field(_ text: String, _ count: Int, _ pad: UInt8 = 0x20) -> [UInt8] {
            Array((Array(text.utf8) + repeatElement(pad, count: count)).prefix(count))
        }
        var bytes = isBDF ? [0xFF] + field("BIOSEMI", 7) : field("0", 8)
        let fixed: [(String, Int)] = [
            (patient, 80), ("Startdate 03-MAR-2024 X X X", 80), ("03.03.24", 8), ("14.02.00", 8),
            ("\(256 * (all.count + 1))", 8), (name + (onsets == nil ? "+C" : "+D"), 44),
            (declaredRecords ?? "\(records)", 8), ("1", 8), ("\(all.count)", 4),
        ]
        bytes += fixed.flatMap { field($0, $1) }
        let columns: [((Channel) -> String, Int)] = [
            (\.label, 16), ({ _ in "" }, 80), ({ _ in "uV" }, 8), (\.physical.0, 8),
            (\.physical.1, 8), ({ _ in "\(-limit)" }, 8), ({ _ in "\(limit - 1)" }, 8),
            ({ _ in "" }, 80), ({ "\($0.rateHz)" }, 8), ({ _ in "" }, 32),
        ]
        for (text, count) in columns { bytes += all.flatMap { field(text($0), count) } }
        for record in 0..<records {
            for channel in channels {
                for sample in channel.samples[(record * channel.rateHz)...].prefix(channel.rateHz) {
                    bytes.append(UInt8(truncatingIfNeeded: sample))
                    bytes.append(UInt8(truncatingIfNeeded: sample >> 8))
                    if isBDF { bytes.append(UInt8(truncatingIfNeeded: sample >> 16)) }
                }
            }
            let stamp = "+\(onsets?[record] ?? Double(record))\u{14}\u{14}\0"
            bytes += field(stamp + (record == 0 ? notes : ""), 40 * width, 0)
        }
        return bytes
    }

    /// An ECG in µV with P and T waves, baseline wander of 0.8 mV, mains hum and white noise.
    static func ecg(beats: [Double], seconds: Int, rateHz: Int = 250, gain: Double = 1) -> Channel {
        var random = SeededGenerator(seed: 7)
        let rate = Double(rateHz)
        var values = (0..<seconds * rateHz).map { index in
            let turns = 2 * Double.pi * Double(index) / rate
            return 800 * sin(0.3 * turns) + 100 * sin(50 * turns)
                + Double.random(in: -100...100, using: &random)
        }
        let waves = [
            (-0.14, 0.02, 150.0), (0, 0.011, 1_000), (0.03, 0.011, -250), (0.2, 0.04, 350),
        ]
        for beat in beats {
            let near = Int((beat - 0.25) * rate)..<Int((beat + 0.4) * rate)
            for index in near.clamped(to: values.indices) {
                for (place, width, height) in waves {
                    let distance = (Double(index) / rate - beat - place) / width
                    values[index] += gain * height * exp(-distance * distance / 2)
                }
            }
        }
        return Channel(rateHz: rateHz, samples: values.map { Int($0) })
    }

    static func beats(perMinute: Double, seconds: Int) -> [Double] {
        Array(stride(from: 0.4, to: Double(seconds) - 0.2, by: 60 / perMinute))
    }
}

func sharedFile(_ path: String) throws -> [UInt8] {
    try SharedData.bytes((SharedData.root ?? URL(filePath: "/")).appending(path: path))
}
