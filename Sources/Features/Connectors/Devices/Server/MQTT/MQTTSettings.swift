import CairnKit
import FoundationEssentials
import NIOCore
import NIOSSL

/// The broker that `mqtt.json` in the data directory names.
struct MQTTSettings: Sendable {
    let host: String
    let port: Int
    private let isPlain: Bool
    let caFile: String?
    /// What precedes a device's id in its topic.
    let topic: String
    let clientID: String
    let user: String?
    let password: String?

    private static let fields = ["url", "topic", "client_id", "username", "password", "ca_file"]
    /// Far more than the fields need, and less than an MQTT string holds.
    private static let fileBytesMax = 16 * 1024

    /// `nil` without the file.
    init?(in directory: DataDirectory) throws {
        let path = directory.path + "/mqtt.json"
        guard FileSystem.exists(path) else { return nil }
        func invalid(_ problem: String) -> NodeError {
            NodeError(.badRequest, "\(path): \(problem)", hint: "see docs/guides/devices.md")
        }
        let bytes = try FileSystem.read(path, limitBytes: Self.fileBytesMax)
        guard let root = try? JSONDocument(input: bytes).root,
            root.members.allSatisfy({ Self.fields.contains($0.string ?? "") && $1.string != nil })
        else {
            throw invalid(
                "expected a JSON object of strings: \(Self.fields.joined(separator: ", "))")
        }
        guard let url = root["url"]?.string.flatMap({ URL(string: $0) }), let host = url.host(),
            url.scheme == "mqtt" || url.scheme == "mqtts", url.user() == nil,
            (1...65_535).contains(url.port ?? 1)
        else { throw invalid("url must be mqtts://HOST:PORT or mqtt://HOST:PORT") }
        let isPlain = url.scheme == "mqtt"
        self.isPlain = isPlain
        caFile = root["ca_file"]?.string
        guard !isPlain || ["localhost", "127.0.0.1", "::1"].contains(host) else {
            throw invalid("a broker that is not on loopback needs mqtts://")
        }
        self.host = host
        port = url.port ?? (isPlain ? 1883 : 8883)
        topic = root["topic"]?.string ?? "cairn/devices"
        clientID = root["client_id"]?.string ?? "cairn"
        user = root["username"]?.string
        password = root["password"]?.string
        guard !topic.isEmpty, !topic.contains(where: "+#".contains), !clientID.isEmpty else {
            throw invalid("topic and client_id must not be empty, and topic takes no wildcard")
        }
        guard password == nil || user?.isEmpty == false else {
            throw invalid("password needs a username, as MQTT 3.1.1 sends none without it")
        }
        let names = (topic + clientID + (user ?? "")).unicodeScalars
        guard !names.contains(where: { $0.properties.generalCategory == .control }) else {
            throw invalid("topic, client_id and username must not contain control characters")
        }
        do {
            _ = try tls
        } catch { throw invalid("ca_file must be a readable PEM file of certificates") }
    }

    /// Read for each connection, so that a new authority needs no restart.
    var tls: NIOSSLContext? {
        get throws {
            var configuration = TLSConfiguration.makeClientConfiguration()
            if let caFile {
                configuration.trustRoots = .certificates(try NIOSSLCertificate.fromPEMFile(caFile))
            }
            return isPlain ? nil : try NIOSSLContext(configuration: configuration)
        }
    }

    /// TLS checks an IP address against the certificate without being told a name.
    var serverName: String? { (try? SocketAddress(ipAddress: host, port: 0)) == nil ? host : nil }
}
