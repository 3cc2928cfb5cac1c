import AccessPolicy
import Contracts
import FeatureKit
import Foundation
import LedgerCore
import LedgerRuntime
import NodeSupport
import RecordStore
import Testing

/// A finished bulk export, downloaded.
struct DownloadedExport {
    /// The path of its status.
    let status: String
    let manifest: TestResponse
    /// The paths of its files, by the manifest's list.
    var files: [String: [String]] = [:]
    /// The lines of its files, by the manifest's list.
    var lines: [String: [String]] = [:]

    /// `Type/id` of each exported resource, sorted.
    var references: [String] {
        lines["output", default: []].map { line in
            let json = try? JSONSerialization.jsonObject(with: Data(line.utf8)) as? [String: Any]
            return "\(json?["resourceType"] ?? "")/\(json?["id"] ?? "")"
        }.sorted()
    }
}

extension TestServer {
    var exportFolder: String { node.configuration.directory.path + "/export-jobs" }
    var exportListFolder: String { node.configuration.directory.path + "/export-lists" }

    /// Starts an export and gives the path of its status.
    func kickOff(
        _ target: String, as credential: Credential? = nil, prefer: String = "respond-async",
        parameters: String? = nil
    ) async throws -> String {
        let started = try await send(
            parameters == nil ? "GET" : "POST", "/fhir/\(target)", as: credential,
            headers: [("prefer", prefer), ("content-type", "application/fhir+json")],
            body: parameters.map {
                Array(#"{"resourceType":"Parameters","parameter":[\#($0)]}"#.utf8)
            })
        try #require(started.status == 202, "\(target): \(started.text)")
        return try path(of: started.headers["content-location"])
    }

    /// Polls a status until it is not 202.
    func outcome(of status: String, as credential: Credential? = nil) async throws -> TestResponse {
        var answer = try await send("GET", status, as: credential)
        for _ in 0..<600 where answer.status == 202 {
            #expect(answer.headers["x-progress"] != nil && answer.headers["retry-after"] == "1")
            try await Task.sleep(for: .milliseconds(100))
            answer = try await send("GET", status, as: credential)
        }
        return answer
    }

    /// Waits for an export and fetches its files, which must match the manifest.
    func download(_ status: String, as credential: Credential? = nil) async throws
        -> DownloadedExport
    {
        var export = DownloadedExport(
            status: status, manifest: try await outcome(of: status, as: credential))
        try #require(export.manifest.status == 200, "\(export.manifest.text)")
        for list in ["output", "deleted", "error"] {
            for entry in try #require(export.manifest.json[list] as? [[String: Any]]) {
                let path = try path(of: entry["url"] as? String)
                let file = try await send("GET", path, as: credential)
                try #require(file.status == 200, "\(file.text)")
                #expect(file.headers["content-type"] == "application/fhir+ndjson")
                let lines = file.text.split(separator: "\n").map(String.init)
                let type = #""resourceType":"\#(entry["type"] ?? "")""#
                #expect(lines.count == entry["count"] as? Int)
                #expect(lines.allSatisfy { $0.contains(type) })
                export.files[list, default: []].append(path)
                export.lines[list, default: []] += lines
            }
        }
        return export
    }

    private func path(of url: String?) throws -> String {
        let origin = "http://127.0.0.1:\(port)"
        let url = try #require(url)
        try #require(url.hasPrefix(origin))
        return String(url.dropFirst(origin.count))
    }

    /// Stores resources in one transaction; each is `Type/id` and its other JSON members.
    func store(_ resources: [(reference: String, members: String)]) async throws {
        let entries = resources.map { reference, members in
            let parts = reference.split(separator: "/")
            return #"{"resource":{"resourceType":"\#(parts[0])","id":"\#(parts[1])"\#(members)},"#
                + #""request":{"method":"PUT","url":"\#(reference)"}}"#
        }
        let stored = try await send("POST", "/fhir", json: Family.bundle("transaction", entries))
        try #require(stored.status == 200, "\(stored.text)")
    }

    /// Puts a patient's objection in force.
    func object(_ provision: AccessRule.Provision, patient: String) async throws {
        let stored = try await node.records.read(type: "Patient", id: patient, for: .rule)
        let source = Digest.sha256(Array(patient.utf8))
        try node.access.rules.put(
            [AccessRule(.objection, source: source, provision)], from: source,
            about: try #require(stored.sidecar.patient))
    }
}
