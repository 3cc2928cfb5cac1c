package import ArgumentParser
package import CLIKit
import CairnClient
import DevicesParser
import FHIR
import FHIRAPI
import Identity

extension DevicesFeature: CommandProvider {
    package static let commands: [CommandAudience: [any ParsableCommand.Type]] = [
        .clinicians: [DeviceCommand.self]
    ]
}

/// `cairn device`
struct DeviceCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "device", abstract: "Enrol monitoring devices, and answer their alerts.",
        discussion: "docs/guides/devices.md describes policies, SenML and MQTT.\n\n"
            + CommandStatus.discussion(
                examples: """
                      cairn device key watch.pem > watch.pub
                      cairn device enrol Watch --patient 41 --public-key watch.pub
                      cairn device send pack.json --key watch.pem
                    """),
        subcommands: [
            Key.self, Enrol.self, List.self, Policy.self, Revoke.self, Sign.self, Send.self,
            Alerts.self, Acknowledge.self,
        ])

    static func configuration(_ name: String, _ abstract: String, example: String)
        -> CommandConfiguration
    {
        CommandConfiguration(
            commandName: name, abstract: abstract,
            discussion: CommandStatus.discussion(examples: "  cairn device \(name) \(example)"))
    }

    /// A key in PEM has a few hundred bytes.
    static func pem(_ path: String) throws -> String {
        String(decoding: try FileWriting.read(path, bytesMax: 8_192), as: UTF8.self)
    }

    private static func policy(_ path: String) throws -> JSONView {
        let bytes = try FileWriting.read(path, bytesMax: DeviceLimits.policyBytesMax)
        do { return try JSONDocument(input: bytes).root } catch {
            throw CommandFailure.usage("\(path): \(error)", hint: "correct the policy")
        }
    }

    private static func line(_ item: JSONView) -> String {
        ["id", "status", "patient", "name", "time", "text"].compactMap { item[$0]?.string }
            .joined(separator: "  ")
    }

    private static func change(
        _ method: ClientRequest.Method, _ target: String, _ body: [UInt8],
        _ server: ServerOptions, _ output: OutputOptions
    ) async throws {
        let request = ClientRequest(
            method, "/api/v1/" + target, headers: [("Content-Type", "application/json")],
            body: .bytes(body, digest: nil))
        let answer = try await server.withClient { client, _ in try await client.send(request).body
        }
        output.json
            ? Output.json(answer) : Output.line(line(try JSONDocument(parsing: answer).root))
    }

    struct Enrol: AsyncParsableCommand {
        static let configuration = DeviceCommand.configuration(
            "enrol", "Enrol a device for a patient; its readings are written in your name.",
            example: "Watch --patient 41 --public-key watch.pub")

        @Argument(help: "What people call the device.") var name: String
        @Option(help: "The id of the Patient.") var patient: String
        @Option(help: "A PEM file with the device's public key.") var publicKey: String
        @Option(help: "A JSON file with the filter policy (default: store everything).")
        var policy: String?
        @OptionGroup var server: ServerOptions
        @OptionGroup var output: OutputOptions

        func run() async throws {
            let key = try pem(publicKey)
            guard DeviceKey.publicKey(pem: key) != nil else {
                throw CommandFailure.usage(
                    "\(publicKey) is not an Ed25519 or P-256 public key in PEM",
                    hint: "`cairn device key FILE` prints the public half of a private key")
            }
            let body = JSONObject([
                "name": name, "patient": String(patient.trimmingPrefix("Patient/")),
                "public_key": key, "policy": try policy.map(DeviceCommand.policy),
            ])
            try await change(.post, "devices", body.bytes, server, output)
        }
    }

    struct List: AsyncParsableCommand {
        static let configuration = DeviceCommand.configuration(
            "list", "List enrolled devices; --json shows their policies.", example: "--patient 41")

        @Option(help: "The id of a Patient.") var patient: String?
        @OptionGroup var server: ServerOptions
        @OptionGroup var output: OutputOptions

        func run() async throws {
            let query = patient.map {
                "?patient=" + SearchLinks.encoded(String($0.trimmingPrefix("Patient/")))
            }
            try await server.list(
                "devices", at: "/api/v1/devices" + (query ?? ""), output, nothing: "no devices"
            ) { line($0) }
        }
    }

    struct Policy: AsyncParsableCommand {
        static let configuration = DeviceCommand.configuration(
            "policy", "Replace a device's filter policy, and take over responsibility for it.",
            example: "device-9c2e… policy.json")

        @Argument(help: "The device's id.") var id: String
        @Argument(help: "A JSON file with the policy.") var file: String
        @OptionGroup var server: ServerOptions
        @OptionGroup var output: OutputOptions

        func run() async throws {
            let body = Array(try policy(file).rawBytes)
            try await change(
                .put, "devices/\(SearchLinks.encoded(id))/policy", body, server, output)
        }
    }

    struct Revoke: AsyncParsableCommand {
        static let configuration = DeviceCommand.configuration(
            "revoke", "Refuse a device's readings from now on.", example: "device-9c2e…")

        @Argument(help: "The device's id.") var id: String
        @OptionGroup var server: ServerOptions
        @OptionGroup var output: OutputOptions

        func run() async throws {
            try await change(.post, "devices/\(SearchLinks.encoded(id))/revoke", [], server, output)
        }
    }

    struct Alerts: AsyncParsableCommand {
        static let configuration = DeviceCommand.configuration(
            "alerts", "List the open alerts that concern you.", example: "--json")

        @OptionGroup var server: ServerOptions
        @OptionGroup var output: OutputOptions

        func run() async throws {
            try await server.list(
                "alerts", at: "/api/v1/device-alerts", output, nothing: "no open alerts"
            ) { line($0) }
        }
    }

    struct Acknowledge: AsyncParsableCommand {
        static let configuration = DeviceCommand.configuration(
            "acknowledge", "Acknowledge an alert.", example: "device-9c2e…-41d0…")

        @Argument(help: "The alert's id.") var id: String
        @OptionGroup var server: ServerOptions
        @OptionGroup var output: OutputOptions

        func run() async throws {
            let target = "device-alerts/\(SearchLinks.encoded(id))/acknowledge"
            try await change(.post, target, [], server, output)
        }
    }
}
