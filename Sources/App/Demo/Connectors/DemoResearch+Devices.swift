import CairnKit
import Devices
import FoundationEssentials
import Glibc
import SampleData

/// The main patient's simulated wearable.
extension DemoResearch {
    private static let wearablePolicy = """
        {"rules":[{"name":"heart-rate","unit":"beat/min","action":"summarise",\
        "window_seconds":10,"below":45,"above":130}]}
        """
    /// The interval between packs of readings while the chart is open, and while it is not.
    private static let watchedMs: UInt64 = 2_000
    private static let idleMs: UInt64 = 1_800_000
    /// A pack holds the readings of at most this many seconds before it is sent.
    private static let bufferSeconds: UInt64 = 60

    private var wearableKeyPath: String { "\(layout.people)/wearable.pem" }

    private func wearableKey() throws -> WalletKey {
        let kept = FileManager.default.contents(atPath: wearableKeyPath)
            .flatMap { DeviceKey.privateKey(pem: String(decoding: $0, as: UTF8.self)) }
        return try kept ?? DeviceKey.create(at: wearableKeyPath)
    }

    /// Has the patient's doctor enrol the wearable, and sends three minutes of readings that begin
    /// with tachycardia.
    func setUpDevices() async throws {
        let key = try wearableKey()
        let doctor = try layout.client(try DemoUser.named("doctor"))
        guard try await doctor.get("/fhir/Device/\(DeviceKey.deviceID(key.publicKey))") == nil
        else { return }
        let device = JSONObject([
            "name": "Wrist monitor", "patient": SampleStory.patientID(.main, at: .hospital),
            "public_key": DeviceKey.pem(publicHalfOf: key),
            "policy": try JSONDocument(parsing: Array(Self.wearablePolicy.utf8)).root,
        ])
        try await doctor.send(.post, "/api/v1/devices", device.bytes, as: "application/json")
        let now = WallClock.nowMs() / 1_000
        try await send(now - 180...now, with: key) { second in
            Self.pulse(second) + max(0, 72 - 3 * abs(Int(now - second) - 150))
        }
    }

    /// Sends readings until it is cancelled. Every pack is a transaction, so it sends often only
    /// while the hospital's metrics show that a chart is open.
    func runWearable() async throws {
        guard FileManager.default.fileExists(atPath: wearableKeyPath) else { return }
        let key = try wearableKey()
        let hospital = try layout.client(.hospital)
        var requests = [Substring]()
        var sentMs = WallClock.nowMs()
        while true {
            try await Task.sleep(for: .milliseconds(Self.watchedMs))
            // The node may be restarting, or the device revoked.
            let metrics = try? await hospital.with {
                try await $0.send(ClientRequest(.get, "/metrics")).body
            }
            let seen = (metrics ?? []).split(separator: 0x0A)
                .filter { $0.starts(with: #"cairn_http_requests_total{"#.utf8) }
                .map { Substring(decoding: $0, as: UTF8.self) }
                .filter { $0.contains("/devices/{id}/chart") }
            let nowMs = WallClock.nowMs()
            guard seen != requests || nowMs >= sentMs + Self.idleMs else { continue }
            let now = nowMs / 1_000
            let first = min(now, max(sentMs / 1_000 + 1, now - Self.bufferSeconds))
            try? await send(first...now, with: key, Self.pulse)
            requests = seen
            sentMs = nowMs
        }
    }

    private static func pulse(_ second: UInt64) -> Int {
        let time = Double(second)
        return Int(72 + 6 * sin(time / 17) + 4 * sin(time / 3.1) + 2 * sin(time * 1.3))
    }

    private func send(_ seconds: ClosedRange<UInt64>, with key: WalletKey, _ pulse: (UInt64) -> Int)
        async throws
    {
        let records = seconds.map {
            #"{"n":"heart-rate","u":"beat/min","t":\#($0),"v":\#(pulse($0))}"#
        }
        let pack = Array("[\(records.joined(separator: ","))]".utf8)
        let request = ClientRequest(
            .post, "/api/v1/devices/\(DeviceKey.deviceID(key.publicKey))/readings",
            headers: [("content-type", "application/jose")],
            body: .bytes(try SignedPack.sign(pack, with: key, atMs: WallClock.nowMs()), digest: nil)
        )
        guard let address = HTTPURL(base: layout.url(.hospital)) else { return }
        _ = try await CairnHTTPClient.with(server: address, credentials: .none) {
            try await $0.send(request)
        }
    }
}
