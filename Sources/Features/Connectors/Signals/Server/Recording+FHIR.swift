import CairnKit
import Glibc
import SignalsParser

extension Double {
    /// Seconds, rounded to the microsecond. Adding zero turns -0 into 0.
    var toMicrosecond: Double { (self * 1e6).rounded() / 1e6 + 0 }

    /// A whole number has no fraction.
    var text: String { Int(exactly: self).map(String.init) ?? "\(self)" }
}

/// What FHIR resources say of a recording.
extension Recording {
    static let mediaType = "application/edf"
    private static let loinc = "http://loinc.org"
    private static let heartRateSystem = "urn:cairn:heart-rate"

    /// The instant of a time in the recording. EDF has no time zone, so the node's is taken.
    func instant(_ seconds: Double) -> String? {
        guard let numbers = header.start?.split(whereSeparator: { !$0.isNumber }) else {
            return nil
        }
        let parts = numbers.compactMap { Int32($0) }
        var local = tm()
        local.tm_year = parts[0] - 1_900
        local.tm_mon = parts[1] - 1
        local.tm_mday = parts[2]
        local.tm_hour = parts[3]
        local.tm_min = parts[4]
        local.tm_sec = parts[5]
        local.tm_isdst = -1
        let since1970 = Double(mktime(&local)) + timeline.originSeconds + seconds
        return Instant.format(Int64((since1970 * 1_000).rounded()))
    }

    private func period(_ span: Range<Double>) -> JSONObject {
        JSONObject(["start": instant(span.lowerBound), "end": instant(span.upperBound)])
    }

    /// Such as "EEG and ECG recording, 8 h 5 min, 21 channels".
    func title(seconds: Double) -> String {
        let channels = header.channels
        let kinds = ["EEG", "ECG", "EOG", "EMG"].filter { kind in
            kind == "ECG"
                ? !EDFChannel.ecg(among: channels).isEmpty
                : channels.contains { $0.label.uppercased().hasPrefix(kind) }
        }
        let whole = Duration.seconds(Int(seconds.rounded()))
        let length = [
            (whole.wholeHours, "h"), (whole.wholeMinutes % 60, "min"),
            (whole.wholeSeconds % 60, "s"),
        ]
        .filter { $0.0 > 0 }.prefix(2).map { "\($0) \($1)" }.joined(separator: " ")
        let name = kinds.isEmpty ? "Recording" : kinds.joined(separator: "/") + " recording"
        let count = "\(channels.count) \(channels.count == 1 ? "channel" : "channels")"
        return [channels.isEmpty ? "Annotations" : name, length, channels.isEmpty ? "" : count]
            .filter { !$0.isEmpty }.joined(separator: ", ")
    }

    /// The members of the DocumentReference that describes it.
    func document(binary: String, sizeBytes: Int, name: String, seconds: Double, patient: String)
        -> JSONObject
    {
        let attachment = JSONObject([
            "contentType": Self.mediaType, "url": binary, "size": sizeBytes, "title": name,
            "creation": instant(0),
        ])
        let format = JSONObject.coding("urn:cairn:signal-format", header.format)
        return JSONObject([
            "status": "current", "subject": JSONObject.reference(patient), "date": instant(0),
            "description": title(seconds: seconds),
            "content": [JSONObject(["attachment": attachment, "format": format])],
            "context": JSONObject(["period": period(0..<seconds)]),
        ])
    }

    /// A transaction entry that stores a heart rate, unless that of the same span is stored.
    ///
    /// - Parameters:
    ///   - document: the reference to the DocumentReference.
    ///   - labels: the DocumentReference's `meta.security`.
    /// - Returns: `nil` if no rate was found.
    func observation(
        _ rate: HeartRate, document: String, patient: String,
        labels: [JSONView] = []
    ) -> JSONObject? {
        guard let perMinute = rate.perMinute else { return nil }
        let from = rate.span.lowerBound.toMicrosecond.text
        let to = rate.span.upperBound.toMicrosecond.text
        let value = Int(perMinute.rounded())
        // The key includes the result, because anonymised recordings all start at the same time.
        let key = Digest.sha256(
            period(rate.span).bytes
                + "\(patient) \(rate.channel.number) \(from) \(to) \(rate.beatCount) \(perMinute)"
                .utf8)
        let note =
            "Mean of \(rate.beatCount) beats in channel \(rate.channel.label), from second \(from) "
            + "to second \(to) of the recording. Detected automatically."
        let category = JSONObject.concept(
            "http://terminology.hl7.org/CodeSystem/observation-category", "vital-signs",
            "Vital Signs")
        let members = JSONObject([
            "meta": JSONObject(["security": labels]),
            "identifier": [JSONObject.identifier(Self.heartRateSystem, "\(key)")],
            "status": "preliminary", "category": [category],
            "code": JSONObject.concept(Self.loinc, "8867-4", "Heart rate"),
            "subject": JSONObject.reference(patient), "effectivePeriod": period(rate.span),
            "valueQuantity": JSONObject([
                "value": value, "unit": "beats/min",
                "system": "http://unitsofmeasure.org", "code": "/min",
            ]),
            "note": [JSONObject(["text": note])],
            "method": JSONObject(["text": "Pan-Tompkins QRS detection"]),
            "derivedFrom": [JSONObject.reference(document)],
        ])
        return .creating(
            "Observation", members, ifNoneExist: "identifier=\(Self.heartRateSystem)|\(key)")
    }
}
