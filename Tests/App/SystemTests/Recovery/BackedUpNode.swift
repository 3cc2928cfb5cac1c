import Foundation
import Testing

@testable import Backup

/// A member's node with a continuous backup, and the steps of the manual.
struct BackedUpNode {
    let node: MemberNode

    var data: String { node.settings.data }
    var key: String { data + ".key" }
    var target: String {
        node.settings.arguments.drop { $0 != "--backup-to" }.dropFirst().first ?? ""
    }

    /// Waits for the first snapshot, and takes the recovery key off the machine.
    func setUp() async throws {
        try await expect("backup", "s behind")
        if !FileManager.default.fileExists(atPath: key) {
            try FileManager.default.moveItem(atPath: data + "/recovery.key", toPath: key)
        }
    }

    /// Waits until a check of `cairn doctor` has some words.
    func expect(_ check: String, _ words: String) async throws {
        try await Network.eventually("\(check): \(words)") {
            let checks =
                try await node.client().get("/api/v1/checks").object["checks"]
                as? [[String: String]]
            let finding = checks?.first { $0["name"] == check }?["finding"] ?? ""
            return (finding.contains(words), finding + node.log.suffix(1_500))
        }
    }

    func destroy() async throws {
        try await node.kill()
        try FileManager.default.removeItem(atPath: data)
    }

    /// The paths of a folder's objects of one kind, without their twins.
    func objects(_ kind: BackupObject.Kind) throws -> Set<String> {
        let start = String(format: "%02x", kind.rawValue)
        return Set(
            try FileManager.default.subpathsOfDirectory(atPath: target).filter {
                !$0.contains("blobs") && $0.split(separator: "/").dropLast().last == start[...]
            }.map { "\(target)/\($0)" })
    }

    /// - Returns: the outcome.
    @discardableResult
    func erase(_ reference: String) async throws -> String {
        let me = try #require(
            try await node.client().get("/api/v1/people/me").object["id"] as? String)
        _ = try await node.output(["person", "grant", "privacy-officer", me])
        return try await node.output([
            "erase", reference, "--ground", "unlawful", "--out", data + ".certificate",
        ])
    }

    func restore(into folder: String, _ options: [String] = []) async throws -> CommandResult {
        try await CairnBinary.run(
            ["restore", "--from", target, "--offline-key", key, "--data", folder] + options)
    }

    /// Restores the node in its place without waiting for its silence, and starts it.
    func restore(_ options: [String] = []) async throws {
        let result = try await restore(into: data, ["--take-over"] + options)
        try #require(result.exit == 0, "\(result)")
        try await node.start()
    }

    func verify() async throws -> CommandResult {
        try await CairnBinary.run([
            "backup", "verify", "--from", target, "--data", data, "--scratch",
            NSTemporaryDirectory(),
        ])
    }

    /// Leaves an empty mount point in the target's place, as when a share is unmounted.
    func unmount() throws {
        try node.server().signal(SIGSTOP)
        try FileManager.default.moveItem(atPath: target, toPath: target + ".away")
        try FileManager.default.createDirectory(atPath: target, withIntermediateDirectories: false)
        try node.server().signal(SIGCONT)
    }

    func mount() { #expect(rename(target + ".away", target) == 0) }
}

extension BackedUpNode {
    /// The only node of a network, not started yet.
    init(in folder: TempFolder, to target: String, _ options: [String] = []) throws {
        node = MemberNode(
            name: "Hospital",
            .init(
                data: folder.path + "/data", port: try Network.freePort(),
                peerPort: try Network.freePort(), arguments: ["--backup-to", target] + options))
    }
}

extension HTTPClient {
    /// Puts `Type/id` with more members.
    @discardableResult
    func put(resource reference: String, _ more: String = "", key: String? = nil) async throws
        -> HTTPAnswer
    {
        let parts = reference.split(separator: "/")
        let json =
            #"{"resourceType":"\#(parts[0])","id":"\#(parts[1])""#
            + (more.isEmpty ? "}" : ",\(more)}")
        return try await send(
            "PUT", "/fhir/" + reference, Data(json.utf8),
            headers: key.map { ["Idempotency-Key": $0] } ?? [:])
    }

    func waitUntilItWrites() async throws {
        try await Network.eventually("it writes", seconds: 120) {
            let answer = try await put(resource: "Organization/probe", #""name":"Probe""#)
            return (answer.status < 300, "\(answer)")
        }
    }

    @discardableResult func wait(_ path: String, for words: String) async throws -> String {
        var text = ""
        try await Network.eventually("\(path) has \(words)") {
            text = try await get(path).text
            return (text.contains(words), text)
        }
        return text
    }

    func warnsOfLoss(_ path: String) async throws -> Bool {
        let answer = try await get(path)
        try #require(answer.status == 200, "\(path): \(answer)")
        return answer.text.contains("was restored from a backup as of")
    }
}
