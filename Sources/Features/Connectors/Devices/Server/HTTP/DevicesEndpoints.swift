package import CairnKit

extension DevicesFeature: EndpointProvider {
    private static let clinicians = Permissions.Rule.roles(Permissions.treating)
    private static let owners = Permissions.Rule.roles(Permissions.treating.union(patients))
    private static let patients: Set<Role> = [.patient, .guardian]
    private static let readers = Permissions.Rule.roles(Permissions.readers)

    package static func prepare(_ handlers: Handlers) {
        handlers.node.services[MQTTSubscriber.self].report(to: handlers.logger, handlers.metrics)
    }

    package static let endpoints = devices + alerts + pages

    private static let writeProblems = [404, 409, 410, 412, 413, 415, 422]
    private static let policy = APISchema.of(PolicyFields.self)
    private static let device = [(APIOperation.json, APISchema.of(DeviceEntry.self))]
    private static let enrolment = APISchema.of(Enrolment.self)

    private static let devices: [Endpoint] = [
        Endpoint(
            DeviceRoutes.enrol, name: "enrolDevice", permission: owners, traits: .onRecords,
            documentation: APIOperation(
                summary: "Enrols a device for a patient, with its public key in PEM and a filter "
                    + "policy. Patients enrol their own, without a policy.",
                body: [(APIOperation.json, enrolment)], answers: [(201, device)],
                problems: writeProblems)
        ) { try .json(encoding: await DeviceHandler($0).enrolDevice(), status: .created) },
        .json(
            DeviceRoutes.list, name: "listDevices", permission: readers, traits: .onRecords,
            summary: "Up to 500 enrolled devices, the last changed first.",
            query: [
                .init(name: "patient", summary: "The id of a Patient.", schema: APISchema.string)
            ]
        ) { try await DeviceHandler($0).listDevices() },
        Endpoint(
            DeviceRoutes.setPolicy, name: "setDevicePolicy", permission: clinicians,
            traits: .onRecords,
            documentation: APIOperation(
                summary:
                    "Replaces a device's filter policy, and makes the caller responsible for it.",
                body: [(APIOperation.json, policy)], answers: [(200, device)],
                problems: writeProblems)
        ) { try .json(encoding: await DeviceHandler($0).setDevicePolicy()) },
        .json(
            DeviceRoutes.revoke, name: "revokeDevice", permission: owners, traits: .onRecords,
            summary: "Revokes a device. Patients revoke those that they enrolled.",
            problems: writeProblems
        ) { try await DeviceHandler($0).revokeDevice() },
        // The body's signature is the credential.
        Endpoint(
            .post, "/api/v1/devices/{id}/readings", name: "sendDeviceReadings", permission: .open,
            documentation: APIOperation(
                summary: "Takes a SenML pack as a compact JWS under the device's key.",
                body: [("application/jose", APISchema.string)],
                answers: [(200, [(APIOperation.json, APISchema.of(PackOutcome.self))])],
                problems: [401, 403] + writeProblems)
        ) { try await DeviceHandler($0).sendDeviceReadings() },
        .json(
            DeviceRoutes.chart, name: "deviceChart", permission: readers,
            traits: [.onRecords, .stream],
            summary: "The numbers among a device's newest Observations, and the ids of its "
                + "open alerts. `truncated` says that there are older ones.",
            query: [
                .init(
                    name: "after", summary: "An earlier cursor: only what was written since.",
                    schema: APISchema.count),
                .init(
                    name: "count",
                    summary: "The most Observations to read; \(DeviceChart.countUsual) by default.",
                    schema: APISchema.count),
            ],
            problems: [404, 410]
        ) { try await DeviceHandler($0).deviceChart() },
    ]

    private static let alerts: [Endpoint] = [
        .json(
            DeviceRoutes.alerts, name: "listDeviceAlerts", permission: readers, traits: .onRecords,
            summary: "The open alerts that concern the caller, the newest first."
        ) { AlertList(alerts: try await DeviceHandler($0).deviceAlerts().map(\.entry)) },
        .json(
            DeviceRoutes.acknowledge, name: "acknowledgeDeviceAlert", permission: clinicians,
            traits: .onRecords,
            summary: "Acknowledges an alert.", problems: writeProblems
        ) { try await DeviceHandler($0).acknowledge().entry },
    ]

    private static let pages: [Endpoint] =
        [
            .page(
                "/devices/{id}", name: "devicePage", permission: readers,
                summary: "A device with its alerts and a live chart.", problems: [404, 410]
            ) { try await DeviceHandler($0).devicePage() }.translatedForPatients,
            .post(
                "/device-alerts/{id}/acknowledge", name: "acknowledgeDeviceAlertSubmit",
                permission: clinicians, summary: "Acknowledges a device's alert."
            ) { try await DeviceHandler($0).acknowledgeDeviceAlertSubmit() },
        ]
        + Endpoint.form(
            "/devices/{id}/revoke", name: "revokeDevicePage", permission: owners,
            summary: "A form to revoke a device."
        ) { try await DeviceHandler($0).revokeDevicePage() }.translatedForPatients
        + Endpoint.form(
            "/patients/{id}/devices", name: "ownDevices", permission: .roles(patients),
            summary: "One's devices, and a form to add a wearable."
        ) { try await DeviceHandler($0).ownDevicesPage() }.translatedForPatients
}
