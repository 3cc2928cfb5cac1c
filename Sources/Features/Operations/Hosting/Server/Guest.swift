import CairnKit

/// `DIR/guests/NAME`: all that a host keeps of a guest.
///
/// None of it is in the host's backups or at its replicas, which would start a second copy.
struct Guest: Sendable {
    let name: String
    let path: String

    /// As for `cairn serve --config`.
    private static let fileBytesMax = 64 << 10
    /// Longer than a node may take to shut down before it is killed.
    private static let stopTime = Duration.seconds(50)

    var data: DataDirectory { DataDirectory(path + "/data") }
    var configuration: String { path + "/config.json" }
    /// The passphrase or PIN of its node keys, if they have one: its own, or else the host's.
    var passphrase: String {
        let own = path + "/passphrase"
        return FileSystem.exists(own) ? own : data.secretFile ?? own
    }
    /// What its process printed last.
    var output: String { path + "/output" }
    /// A marker file.
    var stopped: String { path + "/stopped" }

    var shouldRun: Bool {
        FileSystem.exists(path) && FileSystem.isAbsent(stopped)
            && FileSystem.isAbsent(data.handedOver)
    }

    static func all(of host: DataDirectory) throws -> [Guest] {
        guard !FileSystem.isAbsent(host.guests) else { return [] }
        return try FileSystem.names(in: host.guests).filter(Name.isValid)
            .map { Guest(name: $0, path: "\(host.guests)/\($0)") }
    }

    static func named(_ name: String, of host: DataDirectory) throws -> Guest {
        try host.requireGenesis()
        let all = try all(of: host)
        if let guest = all.first(where: { $0.name == name }) { return guest }
        throw NodeError(
            .notFound, "this node has no guest of that name",
            hint: all.isEmpty
                ? "add one with cairn guest add"
                : "its guests are: \(all.map(\.name).joined(separator: ", "))")
    }

    /// Reads a configuration file. The guest's own node checks the settings.
    static func settings(in file: String) throws -> JSONObject {
        guard let bytes = try FileSystem.readIfPresent(file, limitBytes: fileBytesMax) else {
            throw NodeError(.notFound, "the configuration file \(file) does not exist")
        }
        do {
            let root = try JSONDocument(input: bytes).root
            if case .object(let settings) = JSONValue(copying: root) { return settings }
        } catch {
            throw NodeError(.badRequest, "\(file): \(error)")
        }
        throw NodeError(.badRequest, "\(file) must contain a JSON object")
    }

    func settings() throws -> JSONObject { try Self.settings(in: configuration) }

    /// Where its people's browsers find it.
    static func url(_ settings: JSONObject) -> String {
        let scheme = settings["tlsCertificate"]?.string == nil ? "http" : "https"
        // Browsers create no passkey for an IP address.
        let port = settings["listen"]?.string?.split(separator: ":").last ?? ""
        return settings["publicURL"]?.string ?? "\(scheme)://localhost:\(port)"
    }

    func member() throws -> (id: Identifier, name: String) {
        let member = try Membership.read(data).admit.member
        guard let id = Identifier(member.id) else {
            throw NodeError(.damaged, "\(data.membership) names no member")
        }
        return (id, member.name)
    }

    /// When its last backup was complete; `nil` until then.
    func handedOverMs() throws -> UInt64? {
        try FileSystem.readIfPresent(data.handedOver, limitBytes: Self.fileBytesMax)
            .flatMap { UInt64(String(decoding: $0, as: UTF8.self)) }
    }

    /// Waits until no process has its data directory open, and keeps others out.
    func lock() async throws -> DataDirectoryLock {
        let end = ContinuousClock.now + Self.stopTime
        while true {
            do {
                return try data.lock()
            } catch let error as NodeError where error.code == .conflict && .now < end {
                try await Task.sleep(for: .milliseconds(50))
            }
        }
    }
}
