import NodeSupport
@testable import Signals
import SignalsParser
import TestSupport
import Testing

@Suite struct HeartRateTests {
    private func rate(_ channel: SampleEDF.Channel, onsets: [Double]? = nil) async throws
        -> HeartRate
    {
        let recording = try await Recording(SampleEDF(channels: [channel], onsets: onsets).bytes)
        return try await recording.heartRate(
            of: recording.header.channels[0], span: 0..<recording.seconds())
    }

    private func expect(_ rate: HeartRate, finds beats: [Double]) {
        #expect(rate.beats.count == beats.count)
        #expect(zip(rate.beats, beats).allSatisfy { abs($0 - $1) < 0.03 })
    }

    @Test(arguments: [
        (35.0, 250, 1.0), (60, 128, 1), (72, 360, -1), (120, 1_000, 0.5), (160, 250, 1),
        (190, 250, 1),
        (220, 500, 1),
    ])
    func findsEveryBeatInNoiseAndWander(perMinute: Double, rateHz: Int, gain: Double) async throws {
        let beats = SampleEDF.beats(perMinute: perMinute, seconds: 20)
        let found = try await rate(
            SampleEDF.ecg(beats: beats, seconds: 20, rateHz: rateHz, gain: gain))
        expect(found, finds: beats)
        #expect(abs(try #require(found.perMinute) - perMinute) < 0.5)
    }

    @Test(arguments: [0.35...1.3, 0.28...0.48])
    func followsAnIrregularRhythm(intervals: ClosedRange<Double>) async throws {
        var random = SeededGenerator(seed: 3)
        let beats = Array(
            sequence(first: 0.5) { $0 + .random(in: intervals, using: &random) }.prefix {
                $0 < 29.5
            })
        expect(try await rate(SampleEDF.ecg(beats: beats, seconds: 30)), finds: beats)
    }

    @Test func searchesBackForASmallBeat() async throws {
        let beats = SampleEDF.beats(perMinute: 60, seconds: 12)
        var channel = SampleEDF.ecg(beats: beats, seconds: 12)
        let small = SampleEDF.ecg(beats: beats, seconds: 12, gain: 0.45)
        channel.samples[1_500..<1_750] = small.samples[1_500..<1_750]
        expect(try await rate(channel), finds: beats)
    }

    @Test func gapsAndBlocksDoNotBiasTheMean() async throws {
        let channel = SampleEDF.ecg(beats: SampleEDF.beats(perMinute: 80, seconds: 50), seconds: 50)
        let found = try await rate(channel, onsets: (0..<50).map { Double($0 < 40 ? $0 : $0 + 2) })
        #expect(abs(try #require(found.perMinute) - 80) < 0.3)
    }

    @Test func anEEGIsRefused() async {
        var channel = SampleEDF.ecg(beats: [1, 2, 3], seconds: 4)
        channel.label = "EEG Fpz-Cz"
        await #expect(throws: NodeError.self) { try await rate(channel) }
    }

    @Test func noiseAndAFlatLineHaveNoRate() async throws {
        #expect(try await rate(SampleEDF.ecg(beats: [], seconds: 30)).perMinute == nil)
        #expect(try await rate(.init(samples: Array(repeating: 77, count: 2_500))).beatCount == 0)
    }

    @Test(.enabled(if: SharedData.isPresent, "\(SharedData.absence)"))
    func aSineWaveHasNoRate() async throws {
        let recording = try await Recording(sharedFile("edf/test_uneven_samp.edf"))
        let found = try await recording.heartRate(of: recording.header.channels[0], span: 0..<30)
        #expect(found.perMinute == nil)
    }

    /// The file has 12 interleaved leads of 10,000 samples. The electrocardiograph that wrote it
    /// noted these R waves, and an RR interval of 982 ms.
    @Test(.enabled(if: SharedData.isPresent, "\(SharedData.absence)"), arguments: [0, 1, 6, 10])
    func agreesWithAnElectrocardiograph(lead: Int) async throws {
        let waveform = Array(try sharedFile("dicom/waveform_ecg.dcm")[18_642...])
        let samples = (0..<10_000).map { index in
            let at = 2 * (12 * index + lead)
            return Int(Int8(bitPattern: waveform[at + 1])) << 8 | Int(waveform[at])
        }
        let found = try await rate(.init(rateHz: 1_000, samples: samples))
        expect(found, finds: [0.527, 1.526, 2.507, 3.489, 4.485, 5.468, 6.442, 7.444, 8.417, 9.37])
        #expect(abs(try #require(found.perMinute) - 60 / 0.982) < 0.3)
    }
}
