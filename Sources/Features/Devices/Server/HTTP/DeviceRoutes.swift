import AccessPolicy
import ConsoleKit
import DevicesParser
import FHIR
import FHIRAPI
import FeatureKit
import HTTPKit
import HTTPTypes
import Hummingbird
import NodeSupport
import RecordStore

/// `/api/v1/devices` and `/api/v1/device-alerts`.
extension Handlers {
    /// A policy, a key and a name.
    private static let enrolmentBytesMax = 2 * DeviceLimits.policyBytesMax

    func enrolDevice(_ call: Call) async throws -> Response {
        let body = try await deviceBody(call)
        let names = ["name", "patient", "public_key", "policy"]
        guard body.members.allSatisfy({ names.contains($0.key.string ?? "") }),
            let name = body["name"]?.string, let patient = body["patient"]?.string,
            let key = body["public_key"]?.string
        else {
            throw NodeError(.badRequest, "expected name, patient, public_key and optionally policy")
        }
        guard (1...DeviceLimits.nameBytesMax).contains(name.utf8.count) else {
            throw NodeError(
                .unprocessable, "name must have 1 to \(DeviceLimits.nameBytesMax) bytes")
        }
        let device = try await node.devices.enrol(
            name: name, patient: patient, keyPEM: key, policy: body["policy"]?.source ?? "{}",
            as: try reader(call))
        var response = Response.json(try device.json.bytes, isFHIR: false)
        response.status = .created
        return response
    }

    func listDevices(_ call: Call) async throws -> Response {
        let parameters = FHIRParameters(try call.parameters())
        try parameters.requireOnly(["patient"])
        let devices = try await node.devices.list(
            patient: parameters.value("patient"), as: try reader(call))
        let list = AlwaysWritten(try devices.map { try $0.json })
        return Response.json(JSONObject(["devices": list]).bytes, isFHIR: false)
    }

    func setDevicePolicy(_ call: Call) async throws -> Response {
        let device = try await node.devices.change(
            call.argument(0), policy: try await deviceBody(call).source, as: try reader(call))
        return Response.json(try device.json.bytes, isFHIR: false)
    }

    func revokeDevice(_ call: Call) async throws -> Response {
        try requireNoQuery(call)
        let device = try await node.devices.change(
            call.argument(0), policy: nil, as: try reader(call))
        return Response.json(try device.json.bytes, isFHIR: false)
    }

    func sendDeviceReadings(_ call: Call) async throws -> Response {
        try requireNoQuery(call)
        if let sealed = node.sealedRecords { throw sealed }
        let outcome = try await call.body.collect(limitBytes: DeviceLimits.messageBytesMax) {
            do {
                return try await node.devices.take(
                    $0, from: call.argument(0), via: call.sight.address)
            } catch let refusal as PackRefusal { throw refusal.error }
        }
        return Response.json(outcome.json.bytes, isFHIR: false)
    }

    func deviceChart(_ call: Call) async throws -> Response {
        let parameters = FHIRParameters(try call.parameters())
        try parameters.requireOnly(["after"])
        guard let after = Int64(parameters.value("after") ?? "0"), after >= 0 else {
            throw NodeError(.badRequest, "after must be the cursor of an earlier answer")
        }
        let (id, reader) = (call.argument(0), try reader(call))
        // A page that follows the chart leaves audit events only for what is new.
        if after == 0 { _ = try await node.devices.read(id, as: reader) }
        let found = try await node.devices.observations(
            of: id, afterMs: min(after, Int64.max / 2), as: reader)
        let alerts = try node.devices.openAlerts(of: id, as: reader).map(\.row.fhirID)
        let chart = JSONObject([
            "points": AlwaysWritten(try found.compactMap { try $0.chartPoint }),
            "alerts": AlwaysWritten(alerts),
            "cursor": Int(found.map(\.row.lastUpdatedMs).max() ?? max(after, 1)),
        ])
        return Response.json(chart.bytes, isFHIR: false)
    }

    func listDeviceAlerts(_ call: Call) async throws -> Response {
        try requireNoQuery(call)
        let list = AlwaysWritten(try await deviceAlerts(call).map(\.json))
        return Response.json(JSONObject(["alerts": list]).bytes, isFHIR: false)
    }

    func acknowledgeDeviceAlert(_ call: Call) async throws -> Response {
        try requireNoQuery(call)
        let alert = try await node.devices.acknowledge(
            call.argument(0), by: try await author(call), as: try reader(call))
        return Response.json(alert.json.bytes, isFHIR: false)
    }

    /// The open alerts that concern the caller.
    func deviceAlerts(_ call: Call) async throws -> [DeviceAlert] {
        let reader = try reader(call)
        return try await reader.opening(
            try await node.devices.alerts.open(for: reader), DeviceAlert.init)
    }

    private func deviceBody(_ call: Call) async throws -> JSONView {
        try requireNoQuery(call)
        try ContentNegotiation.requireJSONBody(call)
        return try await call.body.collect(limitBytes: Self.enrolmentBytesMax) { bytes in
            do { return try JSONDocument(input: bytes).root } catch {
                throw NodeError(.badRequest, "\(error)")
            }
        }
    }
}

/// A list that the API has also when it is empty.
private struct AlwaysWritten<Element: JSONWritable>: JSONWritable {
    private let elements: [Element]
    let isEmptyJSON = false

    init(_ elements: [Element]) { self.elements = elements }

    func write(to writer: inout JSONWriter) { elements.write(to: &writer) }
}

extension JSONView {
    fileprivate var source: String { String(decoding: rawBytes, as: UTF8.self) }
}

extension EnrolledDevice {
    fileprivate var json: JSONObject {
        get throws {
            JSONObject([
                "id": id, "name": name, "patient": patient,
                "status": isActive ? "active" : "revoked",
                "policy": try JSONDocument(input: Array(policyText.utf8)).root,
            ])
        }
    }
}

extension StoredVersion {
    /// `nil` for an Observation that has no number, or was withdrawn.
    fileprivate var chartPoint: JSONObject? {
        get throws {
            let root = try JSONDocument(parsing: try served()).root
            let coding = root["code"]?.items("coding").first {
                $0["system"]?.string == Series.nameSystem
            }
            guard let name = coding?["code"], let value = root["valueQuantity"]?["value"],
                let time = root["effectiveDateTime"] ?? root["effectivePeriod"]?["end"],
                root["status"]?.string != "entered-in-error"
            else { return nil }
            let range = root.items("referenceRange").first
            return JSONObject([
                "id": row.fhirID, "name": name, "label": root["code"]?["text"],
                "unit": root["valueQuantity"]?["unit"], "time": time, "value": value,
                "min": Series.statistic("minimum", of: root).map(JSONDecimal.init),
                "max": Series.statistic("maximum", of: root).map(JSONDecimal.init),
                "below": range?["low"]?["value"], "above": range?["high"]?["value"],
                "alarm": root["interpretation"] != nil,
            ])
        }
    }
}
