import CairnKit
import DevicesParser

/// Why an alert is raised.
struct AlertCause {
    /// The same for alerts that repeat each other.
    let key: String
    let words: String
    let atMs: Int64
    var observation: String?

    static let system = "urn:cairn:task"
    static let code = "device-alert"
    static let keySystem = "urn:cairn:device-alert"

    /// The FHIR id of its Task, which begins with the device's.
    func alertID(_ device: EnrolledDevice) -> String {
        device.recordID(device.id, key, "\(atMs)", observation ?? "")
    }

    func entry(_ device: EnrolledDevice, nowMs: Int64) -> JSONObject {
        let task = JSONObject([
            "identifier": [JSONObject.identifier(Self.keySystem, device.recordID("cause", key))],
            "status": "requested", "intent": "order", "priority": "urgent",
            "code": JSONObject.concept(Self.system, Self.code, "Device alert"),
            "description": words,
            "focus": observation.map { JSONObject.reference("Observation/\($0)") },
            "for": JSONObject.reference(device.patient),
            "executionPeriod": JSONObject(["start": Instant.format(atMs)]),
            "authoredOn": Instant.format(nowMs),
            "requester": JSONObject.reference(device.row.reference),
        ])
        return .putting("Task", id: alertID(device), task)
    }
}

extension AlertCause {
    init(
        _ alarm: FilterPolicy.Alarm, _ reading: SensorReading, _ series: Series, observation: String
    ) {
        var subject = series.label
        if case .number(let number) = reading.value { subject += " " + series.words(number) }
        if case .text(let text) = reading.value { subject += " \"\(text.prefix(100))\"" }
        let words =
            switch alarm {
            case .low: "\(subject) is below \(series.rule.below?.decimalText ?? "")"
            case .high: "\(subject) is above \(series.rule.above?.decimalText ?? "")"
            case .unchecked: "\(subject) cannot be compared with its thresholds"
            case .reported: "The device reports: \(subject)"
            }
        self.init(
            key: "\(alarm.rawValue) \(series.name)", words: words, atMs: reading.timeMs,
            observation: observation)
    }
}

/// An alert as it is stored: a Task that is open until a clinician acknowledges it.
struct DeviceAlert: Sendable {
    let row: VersionRow
    private let task: JSONView

    init(_ stored: StoredVersion) throws {
        row = stored.row
        task = try stored.parsed()
    }

    /// The id of the Device, from that of an alert.
    static func device(of id: String) -> String {
        id.split(separator: "-").dropLast().joined(separator: "-")
    }

    var words: String { task["description"]?.string ?? "" }
    var patient: String? { task.reference("for")?.literal }
    var isOpen: Bool { task["status"]?.isString("requested") ?? false }
    var isAlert: Bool { task.codings("code").first?.code == AlertCause.code }
    /// When the reading was taken, or the silence began.
    var atMs: Int64 {
        task["executionPeriod"]?["start"]?.string.flatMap(Instant.parse) ?? row.lastUpdatedMs
    }

    var entry: AlertEntry {
        AlertEntry(
            id: row.fhirID, device: Self.device(of: row.fhirID), patient: patient,
            status: isOpen ? .open : .acknowledged, text: task["description"]?.filled,
            time: Instant.format(atMs))
    }

    func acknowledgement(by clinician: JSONObject) -> JSONObject {
        let next = task.setting(["status": "completed", "owner": clinician])
        return .updating(row.reference, with: next, etag: row.etag)
    }
}
