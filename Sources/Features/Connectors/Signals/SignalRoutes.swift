import CairnKit

/// The JSON routes for recordings. Times are in seconds, and empty lists are left out.
enum SignalRoutes {
    static let describe = Route<NoBody, RecordingFacts>(.get, "/api/v1/signals/{type}/{id}")
    static let window = Route<NoBody, SignalWindow>(.get, describe.pattern + "/window")
    static let annotations = Route<NoBody, AnnotationList>(.get, describe.pattern + "/annotations")
    static let heartRate = Route<NoBody, RateFacts>(.get, describe.pattern + "/heart-rate")
    static let storeHeartRate = Route<NoBody, RateFacts>(.post, heartRate.pattern)
}

struct RecordingFacts: Codable {
    enum CodingKeys: String, CodingKey {
        case format, duration, records, channels, warnings
        case startLocal = "start_local"
        case startOffset = "start_offset"
        case recordDuration = "record_duration"
        case hasAnnotations = "has_annotations"
        case ecgChannel = "ecg_channel"
    }

    let format: String
    let startLocal: String?
    let startOffset, duration, recordDuration: Double
    let records: Int
    let hasAnnotations: Bool
    let channels: [ChannelFacts]?
    let ecgChannel: Int?
    let warnings: [String]?
}

/// A channel. In a window it has either its samples, or each bucket's minimum and maximum.
struct ChannelFacts: Codable {
    enum CodingKeys: String, CodingKey {
        case number, label, unit, bucket, time, value, min, max
        case rateHz = "rate_hz"
    }

    let number: Int
    let label, unit: String?
    let rateHz: Double
    var bucket: Double?
    var time, value, min, max: [Double]?
}

struct SignalWindow: Codable {
    struct Gap: Codable { let start, end: Double }

    enum CodingKeys: String, CodingKey {
        case start, end, channels, gaps, annotations
        case more = "more_annotations"
    }

    let start, end: Double
    let channels: [ChannelFacts]?
    let gaps: [Gap]?
    let annotations: [AnnotationList.Entry]?
    let more: Bool?
}

struct AnnotationList: Codable {
    struct Entry: Codable {
        let onset: Double
        let duration: Double?
        let text: String?
    }

    enum CodingKeys: String, CodingKey { case annotations, more = "more_annotations" }

    let annotations: [Entry]?
    let more: Bool
}

struct RateFacts: Codable {
    enum CodingKeys: String, CodingKey {
        case start, end, analysed, channel, beats, observation
        case perMinute = "beats_per_minute"
        case beatTimes = "beat_times"
    }

    let start, end, analysed: Double
    let channel: ChannelFacts
    let perMinute: Double?
    let beats: Int
    let beatTimes: [Double]?
    let observation: String?
}
