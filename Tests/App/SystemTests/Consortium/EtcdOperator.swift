import Foundation
import LocalEtcd

/// What an operator does to a test's etcd, with curl and cp rather than Cairn's own client.
extension LocalEtcd {
    /// Calls a server's JSON gateway.
    @discardableResult
    func call(
        _ path: String, _ request: [String: Any] = [:], server: Int = 0
    ) async throws -> [String: Any] {
        let result = try await ChildProcess(
            "/usr/bin/env",
            [
                "curl", "--silent", "--show-error", "--fail", "--noproxy", "*", "--cacert",
                authority, "--cert", certificate, "--key", key, "--data-binary", "@-",
                "\(endpoints[server])/v3/\(path)",
            ], input: String(decoding: try Corpus.json(request), as: UTF8.self)
        ).result(timeoutSeconds: 60)
        let answer = try? JSONSerialization.jsonObject(with: Data(result.stdout.utf8))
        guard let answer = answer as? [String: Any] else {
            throw Network.Problem(description: "etcd's \(path): \(result)")
        }
        return answer
    }

    /// The server that leads the cluster; all must run.
    func leader() async throws -> Int {
        var leader = 0
        try await Network.eventually("etcd has a leader") {
            leader = (leader + 1) % endpoints.count
            let status = try await call("maintenance/status", server: leader)
            let own = (status["header"] as? [String: Any])?["member_id"] as? String
            return (own != nil && own == status["leader"] as? String, "\(status)")
        }
        return leader
    }

    /// Cairn's keys that contain this text, in order.
    func keys(containing part: String) async throws -> [String] {
        let answer = try await call(
            "kv/range",
            ["key": Self.base64("/cairn/"), "range_end": Self.base64("/cairn0"), "keys_only": true])
        return (answer["kvs"] as? [[String: Any]] ?? [])
            .compactMap { ($0["key"] as? String).flatMap { Data(base64Encoded: $0) } }
            .map { String(decoding: $0, as: UTF8.self) }.filter { $0.contains(part) }
    }

    /// The height of the oldest batch that is kept; `nil` if none is.
    func oldestBatch() async throws -> Int? {
        try await keys(containing: "/log/batches/").first?.split(separator: "/").last
            .flatMap { Int($0) }
    }

    func put(_ key: String, _ value: String) async throws {
        try await call("kv/put", ["key": Self.base64(key), "value": Self.base64(value)])
    }

    /// Copies the data of a cluster of one server, which is stopped meanwhile.
    func backUp(to path: String) async throws {
        stop()
        try FileManager.default.copyItem(atPath: data(0), toPath: path)
        try await start()
    }

    /// Starts a cluster of one server from a backup, or empty.
    func restore(from path: String?) async throws {
        stop()
        try? FileManager.default.removeItem(atPath: data(0))
        if let path { try FileManager.default.copyItem(atPath: path, toPath: data(0)) }
        try await start()
    }

    private static func base64(_ text: String) -> String { Data(text.utf8).base64EncodedString() }
}

extension MemberNode {
    /// Creates a Patient with this identifier, which is also the Idempotency-Key.
    func createPatient(_ number: String, final: Bool = false) async throws -> HTTPAnswer {
        let body = #"{"resourceType":"Patient","identifier":[{"value":"\#(number)"}]}"#
        return try await client().send(
            "POST", "/fhir/Patient" + (final ? "?wait=final" : ""), Data(body.utf8),
            headers: ["Idempotency-Key": number])
    }

    /// Repeats that until it is acknowledged.
    func createPatientEventually(_ number: String) async throws {
        try await Network.eventually("\(name) writes \(number)") {
            let answer = try await createPatient(number)
            return (answer.status == 201, "\(answer)\n\(log.suffix(1_500))")
        }
    }

    /// Waits until `/readyz` says something.
    func reports(_ text: String) async throws {
        try await Network.eventually("\(name) reports \(text)") {
            let answer = try await readiness()
            return (answer.text.contains(text), "\(answer)\n\(log.suffix(1_500))")
        }
    }
}
