import CairnKit

/// The JSON routes for devices and their alerts.
enum DeviceRoutes {
    // A policy is stored as it was written, and `FilterPolicy` checks it. So these two routes take
    // their bodies as bytes.
    static let enrol = Route<NoBody, DeviceEntry>(.post, "/api/v1/devices")
    static let setPolicy = Route<NoBody, DeviceEntry>(.put, "/api/v1/devices/{id}/policy")

    static let list = Route<NoBody, DeviceList>(.get, "/api/v1/devices")
    static let revoke = Route<NoBody, DeviceEntry>(.post, "/api/v1/devices/{id}/revoke")
    static let chart = Route<NoBody, DeviceChart>(.get, "/api/v1/devices/{id}/chart")
    static let alerts = Route<NoBody, AlertList>(.get, "/api/v1/device-alerts")
    static let acknowledge = Route<NoBody, AlertEntry>(
        .post, "/api/v1/device-alerts/{id}/acknowledge")
}

/// The body of an enrolment.
struct Enrolment: Codable {
    enum CodingKeys: String, CodingKey { case name, patient, publicKey = "public_key", policy }

    let name, patient, publicKey: String
    let policy: PolicyFields?
}

struct DeviceList: Codable { let devices: [DeviceEntry] }

struct DeviceEntry: Codable {
    enum Status: String, Codable, CaseIterable { case active, revoked }

    let id, name, patient: String
    let status: Status
    let policy: PolicyFields
}

/// The JSON form of a `FilterPolicy`.
struct PolicyFields: Codable {
    struct Rule: Codable {
        enum CodingKeys: String, CodingKey {
            case name, action, unit, loinc, below, above
            case window = "window_seconds"
        }

        let name: String
        let action, unit, loinc: String?
        let below, above: Double?
        let window: Int?
    }

    enum CodingKeys: String, CodingKey {
        case `default`, rules
        case window = "window_seconds"
        case silence = "silence_seconds"
    }

    let `default`: String?
    let window, silence: Int?
    let rules: [Rule]?
}

struct DeviceChart: Codable {
    struct Point: Codable {
        let id, name, time: String
        let label, unit: String?
        let value: Double
        let min, max, below, above: Double?
        let alarm: Bool
    }

    /// The Observations in an answer, unless more are asked for. Each is a record to open.
    static let countUsual = 500

    let points: [Point]
    let alerts: [String]
    let cursor: Int64
    /// Whether older Observations were left out.
    let truncated: Bool
}

struct AlertList: Codable { let alerts: [AlertEntry] }

struct AlertEntry: Codable {
    enum Status: String, Codable, CaseIterable { case open, acknowledged }

    let id, device: String
    let patient: String?
    let status: Status
    let text: String?
    let time: String
}
