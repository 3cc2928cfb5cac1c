import ConsoleKit
import FeatureKit
package import HTTPKit
import HTTPTypes
import NodeSupport
import Synchronization

extension DevicesFeature: EndpointProvider {
    private static let clinicians = Permissions.Rule.roles(Permissions.treating)
    private static let readers = Permissions.Rule.roles(Permissions.readers)

    package static func prepare(_ handlers: Handlers) {
        handlers.node.services[MQTTSubscriber.self].report(to: handlers.logger, handlers.metrics)
    }

    package static let endpoints: [Endpoint] =
        [
            Endpoint(
                .post, "/api/v1/devices", name: "enrolDevice", permission: clinicians,
                traits: .onRecords, documentation: .enrolDevice
            ) { try await $0.enrolDevice($1) },
            Endpoint(
                .get, "/api/v1/devices", name: "listDevices", permission: readers,
                traits: .onRecords,
                documentation: .listDevices
            ) { try await $0.listDevices($1) },
            Endpoint(
                .put, "/api/v1/devices/{id}/policy", name: "setDevicePolicy",
                permission: clinicians,
                traits: .onRecords, documentation: .setDevicePolicy
            ) { try await $0.setDevicePolicy($1) },
            Endpoint(
                .post, "/api/v1/devices/{id}/revoke", name: "revokeDevice", permission: clinicians,
                traits: .onRecords, documentation: .revokeDevice
            ) { try await $0.revokeDevice($1) },
            // The body's signature is the credential.
            Endpoint(
                .post, "/api/v1/devices/{id}/readings", name: "sendDeviceReadings",
                permission: .open,
                documentation: .sendDeviceReadings
            ) { try await $0.sendDeviceReadings($1) },
            Endpoint(
                .get, "/api/v1/devices/{id}/chart", name: "deviceChart", permission: readers,
                traits: [.onRecords, .stream], documentation: .deviceChart
            ) { try await $0.deviceChart($1) },
            Endpoint(
                .get, "/api/v1/device-alerts", name: "listDeviceAlerts", permission: readers,
                traits: .onRecords, documentation: .listDeviceAlerts
            ) { try await $0.listDeviceAlerts($1) },
            Endpoint(
                .post, "/api/v1/device-alerts/{id}/acknowledge", name: "acknowledgeDeviceAlert",
                permission: clinicians, traits: .onRecords, documentation: .acknowledgeDeviceAlert
            ) { try await $0.acknowledgeDeviceAlert($1) },
            Endpoint(
                .get, "/devices/{id}", name: "devicePage", permission: readers,
                traits: [.page, .onRecords],
                documentation: .page(
                    "A device with its alerts and a live chart.", problems: [404, 410])
            ) { try await $0.devicePage($1) },
            Endpoint.post(
                "/device-alerts/{id}/acknowledge", name: "acknowledgeDeviceAlertSubmit",
                permission: clinicians, summary: "Acknowledges a device's alert."
            ) { try await $0.acknowledgeDeviceAlertSubmit($1) },
        ]
        + Endpoint.form(
            "/devices/{id}/revoke", name: "revokeDevicePage", permission: clinicians,
            summary: "A form to revoke a device."
        ) { try await $0.revokeDevicePage($1) }
}

extension APIOperation {
    private static let text = APISchema.string
    private static let decimal = JSONTree.object([("type", .text("number"))])
    private static let writeProblems = [404, 409, 410, 412, 413, 415, 422]

    private static let device = APISchema.object([
        ("id", text), ("name", text), ("patient", text),
        ("status", APISchema.pattern("^(active|revoked)$")), ("policy", APISchema.any),
    ])
    private static let alert = APISchema.object([
        ("id", text), ("device", text), ("patient?", text),
        ("status", APISchema.pattern("^(open|acknowledged)$")), ("text?", text), ("time", text),
    ])
    private static let point = APISchema.object(
        [("id", text), ("name", text), ("label?", text), ("unit?", text), ("time", text)]
            + ["value", "min?", "max?", "below?", "above?"].map { ($0, decimal) }
            + [("alarm", APISchema.flag)])

    fileprivate static let enrolDevice = APIOperation(
        summary: "Enrols a device for a patient, with its public key in PEM and a filter policy.",
        body: [
            (
                json,
                APISchema.object([
                    ("name", text), ("patient", text), ("public_key", text),
                    ("policy?", APISchema.any),
                ])
            )
        ], answers: [(201, [(json, device)])], problems: writeProblems)

    fileprivate static let listDevices = one(
        "Up to 500 enrolled devices, the last changed first.", json,
        APISchema.object([("devices", APISchema.list(device))]),
        query: [Parameter(name: "patient", summary: "The id of a Patient.", schema: text)])

    fileprivate static let setDevicePolicy = APIOperation(
        summary: "Replaces a device's filter policy, and makes the caller responsible for it.",
        body: [(json, APISchema.any)], answers: [(200, [(json, device)])], problems: writeProblems)

    fileprivate static let revokeDevice = one(
        "Revokes a device.", json, device, problems: writeProblems)

    fileprivate static let sendDeviceReadings = APIOperation(
        summary: "Takes a SenML pack as a compact JWS under the device's key.",
        body: [("application/jose", text)],
        answers: [
            (
                200,
                [
                    (
                        json,
                        APISchema.object(
                            ["stored", "summarised", "dropped", "repeated", "alarms"]
                                .map { ($0, APISchema.integer) })
                    )
                ]
            )
        ], problems: [401, 403] + writeProblems)

    fileprivate static let deviceChart = one(
        "The numbers among a device's last 500 Observations, and the ids of its open alerts.", json,
        APISchema.object([
            ("points", APISchema.list(point)), ("alerts", APISchema.list(text)),
            ("cursor", APISchema.integer),
        ]),
        query: [
            Parameter(
                name: "after", summary: "An earlier cursor: only what was written since.",
                schema: APISchema.count)
        ], problems: [404, 410])

    fileprivate static let listDeviceAlerts = one(
        "The open alerts that concern the caller, the newest first.", json,
        APISchema.object([("alerts", APISchema.list(alert))]))

    fileprivate static let acknowledgeDeviceAlert = one(
        "Acknowledges an alert.", json, alert, problems: writeProblems)
}
