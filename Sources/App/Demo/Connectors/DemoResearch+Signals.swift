import CairnKit
import Glibc
import SampleData

extension DemoResearch {
    /// Imports five minutes of ECG and EEG for the patient with atrial fibrillation.
    func setUpSignals() async throws {
        let patient = SampleStory.patientID(.fibrillation, at: .hospital)
        let request = ClientRequest(
            .post, "/api/v1/imports?patient=\(patient)",
            headers: [("content-type", "application/edf"), ("cairn-source", "telemetry.edf")],
            body: .bytes(DemoRecording.bytes(day: day(-1)), digest: nil))
        _ = try await layout.client(.hospital).with { try await $0.send(request) }
    }
}

/// A calculated EDF+ file: an irregular rhythm without P waves, and an EEG whose alpha rhythm
/// appears while the eyes are closed.
enum DemoRecording {
    private static let seconds = 300
    private static let rateHz = 250
    private static let noteBytes = 64
    private static let notes = [
        20: "Eyes closed", 80: "Eyes open", 150: "Palpitations", 210: "Palpitations ease",
    ]

    /// - Parameter day: a FHIR date.
    static func bytes(day: String) -> [UInt8] {
        let channels = [ecg(), eeg(alpha: 12, phase: 0), eeg(alpha: 40, phase: 2)]
        var bytes = header(day)
        for second in 0..<seconds {
            for channel in channels {
                for microvolts in channel[second * rateHz..<(second + 1) * rateHz] {
                    let sample = Int(microvolts * 10)
                    bytes += [sample, sample >> 8].map { UInt8(truncatingIfNeeded: $0) }
                }
            }
            let note = notes[second].map { "+\(second)\u{14}\($0)\u{14}" } ?? ""
            bytes += padded("+\(second)\u{14}\u{14}\0\(note)", noteBytes, with: 0)
        }
        return bytes
    }

    private static func header(_ day: String) -> [UInt8] {
        let date = day.dropFirst(2).split(separator: "-").reversed().joined(separator: ".")
        var fields = [
            ("0", 8), ("X M X X", 80), ("Startdate X X X X", 80), (date, 8), ("09.30.00", 8),
            ("1280", 8), ("EDF+C", 44), ("\(seconds)", 8), ("1", 8), ("4", 4),
        ]
        fields += ["ECG II", "EEG C3-A2", "EEG O1-A2", "EDF Annotations"].map { ($0, 16) }
        for (signal, annotations, width) in [
            ("", "", 80), ("uV", "", 8), ("-3276.8", "-1", 8), ("3276.7", "1", 8),
            ("-32768", "-32768", 8), ("32767", "32767", 8), ("", "", 80),
            ("\(rateHz)", "\(noteBytes / 2)", 8), ("", "", 32),
        ] {
            fields += [signal, signal, signal, annotations].map { ($0, width) }
        }
        return fields.flatMap { padded($0, $1, with: 0x20) }
    }

    private static func padded(_ text: String, _ width: Int, with byte: UInt8) -> [UInt8] {
        Array(text.utf8) + repeatElement(byte, count: width - text.utf8.count)
    }

    /// From -1 to 1, without a pattern, and the same in every run.
    private static func scatter(_ number: Double) -> Double { fmod(sin(number) * 43_758.5453, 1) }

    private static func wave(_ hertz: Double, _ time: Double) -> Double {
        sin(2 * .pi * hertz * time + 2 * sin(0.21 * hertz * time))
    }

    private static func signal(_ value: (Double) -> Double) -> [Double] {
        (0..<seconds * rateHz).map { value(Double($0) / Double(rateHz)) }
    }

    private static func ecg() -> [Double] {
        var values = signal { 30 * wave(6, $0) + 50 * wave(0.25, $0) + 8 * scatter($0 * 997) }
        // Q, R, S and T: the place and width in seconds, and the height in µV.
        let waves = [
            (-0.026, 0.009, -70.0), (0, 0.01, 1_050), (0.027, 0.011, -180), (0.23, 0.04, 280),
        ]
        var beat = 0.4
        while beat < Double(seconds) - 0.5 {
            for index in Int((beat - 0.1) * Double(rateHz))..<Int((beat + 0.45) * Double(rateHz)) {
                for (place, width, height) in waves {
                    let distance = (Double(index) / Double(rateHz) - beat - place) / width
                    values[index] += height * exp(-distance * distance / 2)
                }
            }
            beat += ((150..<210).contains(beat) ? 0.48 : 0.72) * (1 + 0.33 * scatter(beat))
        }
        return values
    }

    private static func eeg(alpha: Double, phase: Double) -> [Double] {
        signal { time in
            let height = ((20..<80).contains(time) ? alpha : 4) * (1 + 0.4 * wave(0.6, time))
            let slow = 9 * wave(1.3, time + phase) + 6 * wave(5.1, time + phase)
            return height * wave(10, time) + slow + 6 * scatter(time * 991 + phase)
        }
    }
}
