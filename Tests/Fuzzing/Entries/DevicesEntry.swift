import DevicesParser
import FHIR

/// SenML packs, filter policies, stored summaries and a broker's stream.
enum DevicesEntry {
    static func run(_ bytes: [UInt8]) throws -> Bool {
        var whole = MQTTFramer()
        var split = MQTTFramer()
        let half = bytes.count / 2
        let packets = try? whole.take(bytes)
        if let packets {
            try expectSame(
                "a split stream",
                try split.take(Array(bytes[..<half])) + split.take(Array(bytes[half...])), packets)
        }
        let text = String(decoding: bytes, as: UTF8.self)
        if let summary = ReadingSummary(minimum: 0, maximum: 0, sum: 0, times: text) {
            let again = ReadingSummary(minimum: 0, maximum: 0, sum: 0, times: summary.timesText)
            try expectSame("a summary's times", again, summary)
        }
        let pack = try? SenMLPack(bytes, nowMs: 1_800_000_000_000)
        for reading in pack?.readings ?? [] {
            guard Instant.parse(Instant.format(reading.timeMs)) == reading.timeMs else {
                throw BrokenPromise("\(reading.timeMs) is no FHIR instant")
            }
            guard case .number(let number) = reading.value else { continue }
            guard (try? JSONDocument(parsing: Array(number.decimalText.utf8))) != nil else {
                throw BrokenPromise("\(number) is no JSON number")
            }
        }
        return pack != nil || (try? FilterPolicy(bytes)) != nil || packets?.isEmpty == false
    }
}
