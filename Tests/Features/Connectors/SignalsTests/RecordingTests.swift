import NodeSupport
@testable import Signals
import SignalsParser
import Synchronization
import TestSupport
import Testing

@Suite struct RecordingTests {
    private static let ramp = SampleEDF.Channel(label: "EEG", rateHz: 4, samples: Array(0..<16))

    private func window(_ file: SampleEDF, _ span: Range<Double>, points: Int = 100) async throws
        -> (traces: [Trace], gaps: [Range<Double>])
    {
        let recording = try await Recording(file.bytes)
        return try await recording.window(recording.header.channels, span: span, points: points)
    }

    @Test func bucketsKeepTheExtremesOfAnyRate() async throws {
        var random = SeededGenerator(seed: 1)
        let channels = [7, 100].map { rate in
            SampleEDF.Channel(
                rateHz: rate,
                samples: (0..<rate * 20).map { _ in .random(in: -999...999, using: &random) })
        }
        let traces = try await window(SampleEDF(channels: channels), 2.5..<17.5, points: 10).traces
        for (trace, channel) in zip(traces, channels) {
            let buckets = (0..<10).map { bucket in
                let halves = (5 + 3 * bucket) * channel.rateHz..<(8 + 3 * bucket) * channel.rateHz
                return channel.samples.enumerated().filter { halves.contains(2 * $0.offset) }
                    .map { Double($0.element) }
            }
            #expect(trace.times == Array(stride(from: 2.5, to: 17.5, by: 1.5)))
            #expect(
                trace.minima == buckets.map { $0.min() } && trace.maxima == buckets.map { $0.max() }
            )
        }
    }

    @Test func samplesHaveTheirSignAndUnit() async throws {
        let extremes = [-8_388_608, -1, 70_000, 8_388_607]
        let wide = SampleEDF.Channel(
            rateHz: 4, physical: ("-8388608", "8388607"), samples: extremes)
        let bdf = try await window(SampleEDF(channels: [wide], isBDF: true), 0..<1)
        #expect(bdf.traces[0].minima == extremes.map(Double.init))
        var inverted = Self.ramp
        var flat = Self.ramp
        inverted.physical = ("3276,8", "-3276,7")
        flat.physical = ("0", "0")
        let traces = try await window(SampleEDF(channels: [inverted, flat]), 1..<2, points: 1)
            .traces
        #expect(traces.map(\.minima) == [[-0.7], [4]] && traces.map(\.maxima) == [[-0.4], [7]])
        #expect(traces.map(\.channel.unit) == ["uV", ""])
    }

    @Test func gapsStayEmpty() async throws {
        let file = SampleEDF(channels: [Self.ramp], onsets: [0.5, 1.5, 10.5, 20.5])
        let (traces, gaps) = try await window(file, 1.5..<15)
        #expect(traces[0].times == [1.5, 1.75, 10, 10.25, 10.5, 10.75])
        #expect(traces[0].minima == [6, 7, 8, 9, 10, 11] && gaps == [2..<10, 11..<15])
        let inside = try await window(file, 4..<6)
        #expect(inside.traces[0].times.isEmpty && inside.gaps == [4..<6])
        #expect(try await window(file, 0..<21, points: 3).traces[0].maxima == [7, 11, 15])
        #expect(try await Recording(file.bytes).seconds() == 21)
    }

    @Test func anUnfinishedFileHasItsWholeRecords() async throws {
        let bytes = SampleEDF(channels: [Self.ramp], declaredRecords: "-1").bytes
        #expect(try await Recording(bytes).seconds() == 4)
        let cut = try await Recording(Array(bytes.dropLast(8))).header
        #expect(cut.recordCount == 3 && cut.warnings.first?.hasPrefix("80 bytes after") == true)
    }

    @Test func annotationsAreFoundWhereverTheyAreStored() async throws {
        let notes =
            "+3.5\u{14}Spike\u{14}Süd\u{14}\0+0.5\u{15}2.75\u{14}Apnoea\u{14}\0+1\u{14}Early\u{14}"
        let recording = try await Recording(SampleEDF(channels: [Self.ramp], notes: notes).bytes)
        let found = try await recording.annotations(in: 3..<4).found
        #expect(found.map(\.text) == ["Apnoea", "Spike", "Süd"])
        #expect(found.map(\.onset) == [0.5, 3.5, 3.5] && found[0].duration == 2.75)
    }

    /// The file is a day long and has 7 MB; its records are made when they are read.
    @Test(arguments: [false, true]) func aWindowReadsOnlyItsRecords(hasGaps: Bool) async throws {
        let one = SampleEDF.Channel(rateHz: 1, samples: [5])
        let file = SampleEDF(channels: [one], onsets: hasGaps ? [0] : nil, declaredRecords: "86400")
        let head = Array(file.bytes.prefix(768))
        let read = Mutex(0)
        let recording = try await Recording(sizeBytes: 768 + 82 * 86_400) { range in
            read.withLock { $0 += range.count }
            guard range.lowerBound > 0 else { return Array(head[range]) }
            return stride(from: range.lowerBound, to: range.upperBound, by: 82).flatMap {
                SampleEDF(channels: [one], onsets: [Double(($0 - 768) / 82)]).bytes.suffix(82)
            }
        }
        let window = try await recording.window(
            recording.header.channels, span: 50_000..<50_003, points: 10)
        #expect(window.traces[0].times == [50_000, 50_001, 50_002])
        #expect(read.withLock { $0 } <= 1_024 + 82 * (hasGaps ? 40 : 5))
    }

    @Test func malformedFilesAreRefusedWithTheReason() async throws {
        let good = SampleEDF(channels: [Self.ramp]).bytes
        func with(_ text: String, at offset: Int) -> [UInt8] {
            good[..<offset] + Array(text.utf8) + good[(offset + text.utf8.count)...]
        }
        let cases: [([UInt8], String)] = [
            ([], "does not begin as EDF"), (Array(good.prefix(100)), "ends in the header"),
            (Array(good.prefix(600)), "ends in the header, at byte 600"),
            (Array(good.dropLast()), "it has 3 of its 4 data records"),
            (with("512", at: 184), "2 signals need 768"), (with("0", at: 236), "no data record"),
            (with("9999", at: 252), "from 1 to 1024"), (with("0", at: 244), "must be positive"),
            (with("nan", at: 244), #""nan" at byte 244"#), (with("1e29", at: 244), "lasts more"),
            (with("low   ", at: 464), "physical minimum of signal 1"),
            (with("99999999", at: 688), "the limit is 16777216"),
            (SampleEDF(channels: [Self.ramp], notes: "+x\u{14}A\u{14}").bytes, "no valid onset"),
            (
                SampleEDF(channels: [Self.ramp], onsets: [0, 5, 2, 9]).bytes,
                "record 3 begins before"
            ),
        ]
        for (bytes, reason) in cases {
            let error = await #expect(throws: EDFError.self, "\(reason)") {
                try await Recording(bytes).annotations()
            }
            #expect(error?.reason.contains(reason) == true, "\(reason)")
        }
    }

    @Test func paddingAndLineEndsDoNotHideAFile() {
        var bytes = SampleEDF(channels: [Self.ramp], patient: "Ada\r\n").bytes
        #expect(EDFHeader.recognises(bytes))
        bytes[1..<8] = [0, 0, 0, 0, 0, 0, 0]
        #expect(EDFHeader.recognises(bytes))
        #expect(!EDFHeader.recognises(Array(String(repeating: "0       1\n", count: 40).utf8)))
    }

    @Test func textsHaveNoControlCharacters() async throws {
        let file = SampleEDF(channels: [Self.ramp], notes: "+1\u{14} a\u{9B}2J\r\n\u{1B}b \u{14}")
        #expect(try await Recording(file.bytes).annotations().found.map(\.text) == ["a 2J b"])
    }

    @Test func annotationsBeyondTheLimitCountForTheLength() async throws {
        let notes = "+0\u{14}\u{14}\0+1" + String(repeating: "\u{14}a", count: 10_001)
        let record = Array((notes + "\u{14}\0+9\u{14}End\u{14}").utf8.prefix(20_100))
        let channel = SampleEDF.Channel(
            label: "EDF Annotations", rateHz: 10_050, samples: Array(repeating: 0, count: 10_050))
        var bytes = SampleEDF(channels: [channel]).bytes
        bytes[768..<768 + record.count] = record[...]
        let recording = try await Recording(bytes)
        let (found, more) = try await recording.annotations()
        #expect(found.count == 10_000 && more)
        #expect(try await recording.seconds() == 9)
    }

    @Test func intracranialContactsAreNoChestLeads() async throws {
        for (labels, lead) in [
            (["V1", "V2", "A1"], nil), (["V1", "V7", "EKG"], "EKG"), (["V5", "Resp"], "V5"),
        ] as [([String], String?)] {
            let channels = labels.map {
                SampleEDF.Channel(label: $0, rateHz: 50, samples: Array(0..<50))
            }
            let header = try await Recording(SampleEDF(channels: channels).bytes).header
            #expect(EDFChannel.rhythmLead(among: header.channels)?.label == lead)
        }
    }

    @Test func thePatientFieldIsReadOnlyAsEDFPlusDefinesIt() {
        for name in ["Ada_Maria_Okafor", "Okafor,Ada_Maria", "Okafor^Ada^Maria extra"] {
            let patient = EDFPatient("A-1 F 14-Feb-1980 \(name)")
            #expect(patient.family == "Okafor" && patient.given == ["Ada", "Maria"])
            #expect(patient.code == "A-1" && patient.birthDate == "1980-02-14")
        }
        for name in ["No_Name", "anonymous", "XXXX", "00000258", "Subject_12"] {
            #expect(EDFPatient("1 F 14-FEB-1980 \(name)").family == nil, "\(name)")
        }
        for field in ["X X X X", "X X X X,X", "A 3Hz sinewave and more", "1 F 31-FEB-1980 Ada"] {
            #expect(EDFPatient(field) == EDFPatient(""), "\(field)")
        }
    }
}
