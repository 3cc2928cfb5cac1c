import CairnKit
import DevicesParser

/// `/api/v1/devices` and `/api/v1/device-alerts`.
struct DeviceHandler: RouteHandler {
    let context: RouteContext

    /// Enough for a policy, a key and a name.
    private static let enrolmentBytesMax = 2 * DeviceLimits.policyBytesMax

    /// Whether the caller is clinical staff. Others manage only their own devices.
    var treats: Bool { call.caller?.roles.contains(where: Permissions.treating.contains) == true }

    func enrolDevice() async throws -> DeviceEntry {
        let body = try await deviceBody()
        guard
            body.members.allSatisfy({ Enrolment.CodingKeys(rawValue: $0.key.string ?? "") != nil }),
            let name = body["name"]?.string, let patient = body["patient"]?.string,
            let key = body["public_key"]?.string
        else {
            throw NodeError(.badRequest, "expected name, patient, public_key and optionally policy")
        }
        guard (1...DeviceLimits.nameBytesMax).contains(name.utf8.count) else {
            throw NodeError(
                .unprocessable, "name must have 1 to \(DeviceLimits.nameBytesMax) bytes")
        }
        guard treats else {
            guard body["policy"] == nil else {
                throw NodeError(
                    .forbidden, "only clinical staff set a device's policy",
                    hint: "enrol it without one, and ask the care team for thresholds")
            }
            return try await node.devices.enrolOwn(
                name: name, patient: patient, keyPEM: key, as: reader
            ).answer
        }
        return try await node.devices.enrol(
            name: name, patient: patient, keyPEM: key, policy: body["policy"]?.source ?? "{}",
            as: reader
        ).answer
    }

    func listDevices() async throws -> DeviceList {
        let devices = try await node.devices.list(patient: parameters.value("patient"), as: reader)
        return DeviceList(devices: try devices.map { try $0.answer })
    }

    func setDevicePolicy() async throws -> DeviceEntry {
        try await node.devices.change(call.argument(0), policy: deviceBody().source, as: reader)
            .answer
    }

    func revokeDevice() async throws -> DeviceEntry {
        let id = call.argument(0)
        guard treats else { return try await node.devices.revokeOwn(id, as: reader).answer }
        return try await node.devices.change(id, policy: nil, as: reader).answer
    }

    func sendDeviceReadings() async throws -> Response {
        try requireNoQuery()
        if let sealed = node.sealedRecords { throw sealed }
        let outcome = try await call.body.collect(limitBytes: DeviceLimits.messageBytesMax) {
            do {
                return try await node.devices.take(
                    $0, from: call.argument(0), via: call.accessContext.address)
            } catch let refusal as PackRefusal { throw refusal.error }
        }
        return try .json(encoding: outcome)
    }

    func deviceChart() async throws -> DeviceChart {
        guard let after = Int64(try parameters.value("after") ?? "0"), after >= 0 else {
            throw NodeError(.badRequest, "after must be the cursor of an earlier answer")
        }
        guard let count = Int32(try parameters.value("count") ?? "\(DeviceChart.countUsual)"),
            count > 0
        else { throw NodeError(.badRequest, "count must be a number from 1") }
        let id = call.argument(0)
        let reader = try reader
        // A page that polls the chart causes audit events only for new readings.
        if after == 0 { _ = try await node.devices.read(id, as: reader) }
        let (found, hasOlder) = try await node.devices.observations(
            of: id, afterMs: min(after, Int64.max / 2), atMost: Int(count), as: reader)
        let alerts = try node.devices.openAlerts(of: id, as: reader).map(\.row.fhirID)
        return DeviceChart(
            points: try found.compactMap { try $0.chartPoint }, alerts: alerts,
            cursor: found.map(\.row.lastUpdatedMs).max() ?? max(after, 1), truncated: hasOlder)
    }

    func acknowledge() async throws -> DeviceAlert {
        try await node.devices.acknowledge(call.argument(0), by: author(), as: reader)
    }

    /// The open alerts that concern the caller.
    func deviceAlerts() async throws -> [DeviceAlert] {
        let reader = try reader
        return try await reader.opening(
            try await node.devices.alerts.open(for: reader), DeviceAlert.init)
    }

    private func deviceBody() async throws -> JSONView {
        try requireNoQuery()
        try ContentNegotiation.requireJSONBody(call)
        return try await call.body.collect(limitBytes: Self.enrolmentBytesMax) { bytes in
            do { return try JSONDocument(input: bytes).root } catch {
                throw NodeError(.badRequest, "\(error)")
            }
        }
    }
}

extension JSONView {
    fileprivate var source: String { String(decoding: rawBytes, as: UTF8.self) }
}

extension EnrolledDevice {
    fileprivate var answer: DeviceEntry {
        get throws {
            DeviceEntry(
                id: id, name: name, patient: patient, status: isActive ? .active : .revoked,
                policy: PolicyFields(try JSONDocument(input: Array(policyText.utf8)).root))
        }
    }
}

extension PolicyFields {
    /// From a policy that `FilterPolicy` has accepted. `JSONDecoder` refuses some of its numbers.
    fileprivate init(_ json: JSONView) {
        let rules = json["rules"]?.elements.map {
            Rule(
                name: $0["name"]?.string ?? "", action: $0["action"]?.string,
                unit: $0["unit"]?.string, loinc: $0["loinc"]?.string, below: $0["below"]?.double,
                above: $0["above"]?.double, window: $0["window_seconds"]?.integer)
        }
        self.init(
            default: json["default"]?.string, window: json["window_seconds"]?.integer,
            silence: json["silence_seconds"]?.integer, rules: rules)
    }
}

extension StoredVersion {
    /// `nil` for an Observation that has no number, or was withdrawn.
    fileprivate var chartPoint: DeviceChart.Point? {
        get throws {
            func finite(_ value: Double?) -> Double? { value?.isFinite == true ? value : nil }
            let root = try parsed()
            let quantity = root.quantity("valueQuantity")
            let range = root["referenceRange"]?.first
            guard let name = root.codes("code", in: Series.nameSystem).first,
                let value = finite(quantity?.value),
                let time = root["effectiveDateTime"]?.string ?? root.period("effectivePeriod")?.end,
                root.counts
            else { return nil }
            return DeviceChart.Point(
                id: row.fhirID, name: name, time: time, label: root["code"]?["text"]?.string,
                unit: quantity?.unit, value: value,
                min: finite(Series.statistic("minimum", of: root)),
                max: finite(Series.statistic("maximum", of: root)),
                below: finite(range?.quantity("low")?.value),
                above: finite(range?.quantity("high")?.value),
                alarm: root["interpretation"] != nil)
        }
    }
}
