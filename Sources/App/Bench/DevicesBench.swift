import CairnKit
import Devices
import DevicesParser

/// Signed SenML packs over HTTP, each durable before its answer.
enum DevicesBench {
    private static let connections = 8
    private static let devices = 64
    /// Two series at 4 Hz, sent every 30 seconds: a summary is written, then extended once.
    private static let samples = 120
    private static let stepMs: UInt64 = 250
    /// Readings start this far in the past, so that none is dated in the future.
    private static let backlogMs = Duration.days(30).ms
    private static let policy = """
        {"default":"summarise","rules":[{"name":"heart-rate","below":40,"above":130},\
        {"name":"spo2","below":90}]}
        """

    static func run(seconds: Int, folder: BenchFolder) async throws -> BenchResult {
        let server = try ServerProcess(data: folder.path + "/data")
        defer { server.stop() }
        let keys = try await enrol(at: server)
        let firstMs = WallClock.nowMs() - backlogMs
        let requests = PreparedRequests(
            server: server.address, headers: [("Content-Type", "application/jose")])
        let readings = try await requests.measure(
            connections: connections, for: .seconds(seconds), items: 2 * samples
        ) { number in
            let (round, device) = number.quotientAndRemainder(dividingBy: devices)
            let key = keys[device]
            let atMs = firstMs + UInt64(round * samples) * stepMs
            return .init(
                "/api/v1/devices/\(DeviceKey.deviceID(key.publicKey))/readings",
                body: try? SignedPack.sign(pack(atMs: atMs), with: key, atMs: WallClock.nowMs()))
        } check: { answer in
            guard answer.status == 200,
                try JSONDocument(parsing: Array(answer.body)).root["summarised"]?.numberText
                    == "\(2 * samples)"
            else {
                throw CommandFailure(
                    .checkFailed, "not-accepted",
                    "a pack was not stored whole: status \(answer.status)",
                    hint: "run the benchmark again")
            }
        }
        return BenchResult(
            name: "devices", readings, unit: "readings/s", bound: try bound(keys[0], atMs: firstMs),
            boundName: "verifying and parsing the packs alone, on one core",
            fsyncP99Ms: folder.fsyncP99(bytes: 16 * 1024))
    }

    private static func enrol(at server: ServerProcess) async throws -> [WalletKey] {
        let keys = (0..<devices).map { _ in WalletKey.generate() }
        let policy = try JSONDocument(parsing: Array(policy.utf8)).root
        try await server.withClient { client, _ in
            for (number, key) in keys.enumerated() {
                let id = "wearer-\(number)"
                let patient = JSONObject(["resourceType": "Patient", "id": id])
                _ = try await client.send(.json(.put, "/fhir/Patient/\(id)", patient.bytes))
                let device = JSONObject([
                    "name": "Monitor", "patient": id, "policy": policy,
                    "public_key": DeviceKey.pem(publicHalfOf: key),
                ])
                _ = try await client.send(.json(.post, "/api/v1/devices", device.bytes))
            }
        }
        return keys
    }

    private static func pack(atMs: UInt64) -> [UInt8] {
        let records = (0..<samples).map { index in
            let time = Double(index) * Double(stepMs) / 1_000
            return #"{"n":"heart-rate","u":"beat/min","t":\#(time),"v":\#(60 + index % 30)},"#
                + #"{"n":"spo2","u":"/100","t":\#(time),"v":\#(95 + index % 4)}"#
        }
        return Array(#"[{"bt":\#(atMs / 1_000)},\#(records.joined(separator: ","))]"#.utf8)
    }

    /// The readings per second that signature verification and parsing alone achieve.
    private static func bound(_ key: WalletKey, atMs: UInt64) throws -> Double {
        let pack = pack(atMs: atMs)
        let signature = try key.sign(pack)
        let start = ContinuousClock.now
        var count = 0
        while ContinuousClock.now < start + .seconds(1),
            key.publicKey.isValid(signature, for: pack, lowSRequired: false)
        {
            count += try SenMLPack(pack, nowMs: Int64(WallClock.nowMs())).readings.count
        }
        return Double(count) / (ContinuousClock.now - start).totalSeconds
    }
}
