import CairnKit
import SignalsParser

/// The query parameters of the routes for recordings.
struct SignalQuery {
    let start: Double
    let duration: Double?
    let points: Int
    let withAnnotations: Bool
    private let names: [String]

    /// More than a wall display has pixels, and 20 seconds of ECG sample by sample.
    static let pointsMax = 10_000
    /// Of all channels together: about 15 MB of JSON.
    static let totalPointsMax = 500_000
    /// A page of EEG, or a strip of ECG.
    static let windowSeconds = 10.0

    init(_ parameters: FHIRParameters) throws {
        func seconds(_ name: String, from least: Double) throws -> Double? {
            guard let text = parameters.value(name) else { return nil }
            guard let value = Double(text), (least...EDFLimits.secondsMax).contains(value) else {
                throw NodeError(
                    .badRequest,
                    "\(name) must be a number of seconds from \(least.text) to "
                        + EDFLimits.secondsMax.text)
            }
            return value
        }
        start = try seconds("start", from: 0) ?? 0
        duration = try seconds("duration", from: 0.001)
        guard let points = Int(parameters.value("points") ?? "1000"),
            (1...Self.pointsMax).contains(points)
        else { throw NodeError(.badRequest, "points must be from 1 to \(Self.pointsMax)") }
        guard let withAnnotations = Bool(parameters.value("annotations") ?? "false") else {
            throw NodeError(.badRequest, "annotations must be true or false")
        }
        self.points = points
        self.withAnnotations = withAnnotations
        names = parameters.rest.filter { $0.name == "channel" }.map(\.value)
    }

    /// The seconds that are asked for, cut at the recording's end.
    func span(of recording: Recording, usually usual: Double = .infinity) async throws
        -> Range<Double>
    {
        let end = try await recording.seconds()
        guard start < end else {
            throw NodeError(
                .unprocessable,
                "start is \(start.text), but the recording ends at second "
                    + end.toMicrosecond.text)
        }
        return start..<min(start + (duration ?? usual), end)
    }

    /// The channels that are named by number or label; `nil` if none is.
    func channels(of header: EDFHeader) throws -> [EDFChannel]? {
        guard !names.isEmpty else { return nil }
        var seen: Set<Int> = []
        return try names.flatMap { name in
            let numbered = header.channels.filter { $0.number == Int(name) }
            let label = name.lowercased()
            let found =
                numbered.isEmpty
                ? header.channels.filter { $0.label.lowercased() == label } : numbered
            guard !found.isEmpty else {
                let known = header.channels.prefix(40).map { "\($0.number) \($0.label)" }
                throw NodeError(
                    .unprocessable, "the recording has no channel \"\(name.prefix(40))\"",
                    hint: "its channels are: "
                        + (known.isEmpty ? "none" : known.joined(separator: ", ")))
            }
            return found.filter { seen.insert($0.number).inserted }
        }
    }
}
