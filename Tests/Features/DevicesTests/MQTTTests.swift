import FHIR
import Foundation
import LedgerCore
import LocalEtcd
import NodeSupport
@testable import NodeTestSupport
import Testing

/// A node behind Mosquitto, with `mosquitto_pub` as the device.
@Suite struct MQTTTests {
    private static let broker = "/usr/sbin/mosquitto"
    private static let canRun =
        FileManager.default.fileExists(atPath: broker)
        || ProcessInfo.processInfo.environment["CI"] != nil

    private static func start(_ command: [String], in member: TestMember) throws -> LocalProcess {
        try LocalProcess(command, environment: [:], log: member.directory.path + ".mqtt.log")
    }

    private static func publish(_ message: [UInt8], as device: TestDevice, port: Int) async throws {
        let arguments = [
            "-h", "127.0.0.1", "-p", "\(port)", "-q", "1", "-t", "cairn/devices/\(device.id)",
            "-m", String(decoding: message, as: UTF8.self),
        ]
        let process = try start(["/usr/bin/mosquitto_pub"] + arguments, in: device.clinician.member)
        while process.isRunning { try await Task.sleep(for: .milliseconds(20)) }
    }

    @Test(.enabled(if: canRun, "Mosquitto is missing (Debian: mosquitto, mosquitto-clients)"))
    func publishedReadingsArriveAlsoWhenTheNodeWasAway() async throws {
        let port = try LoopbackPorts.reserve()
        try await TestNetwork.with(["North"]) { network in
            let member = network[0]
            let broker = try Self.start([Self.broker, "-p", "\(port)"], in: member)
            defer { broker.stop() }
            try await member.put("Patient", "ada")
            let nurse = try await member.enrol(.nurse)
            let watch = try await TestDevice(
                "ada", by: nurse, #"{"rules":[{"name":"spo2","below":90}]}"#)
            try Data(#"{"url":"mqtt://127.0.0.1:\#(port)"}"#.utf8)
                .write(to: URL(filePath: member.directory.path + "/mqtt.json"))
            try await network.restart(member)
            try await network.eventually("the subscription") {
                try await !nurse.get("/readyz").shows("MQTT")
            }
            let first = try watch.signed(#"[{"n":"spo2","t":-9,"v":97}]"#)
            try await Self.publish(first, as: watch, port: port)
            try await network.eventually("a reading") { try await watch.observations().count == 1 }

            try await network.stop(member)
            let unsigned = Array(#"[{"n":"spo2","v":50}]"#.utf8)
            let later = try [#"[{"n":"spo2"}]"#, #"[{"n":"spo2","v":85}]"#].map(watch.signed)
            for message in [first, unsigned] + later {
                try await Self.publish(message, as: watch, port: port)
            }
            try await network.start(member)
            try await network.eventually("both alerts") { try await nurse.alerts().count == 2 }
            #expect(
                try await nurse.alerts().contains { $0.contains("could not be read: record 1") })
            #expect(
                try await watch.observations().map { $0.at("valueQuantity.value") } == ["97", "85"])
        }
    }
}
