import FHIR
import Foundation
import Testing

extension TestServer {
    /// Sends operations as a JSON Patch.
    func patch(
        _ target: String, _ operations: String, as credential: Credential? = nil,
        headers: [(String, String)] = []
    ) async throws -> TestResponse {
        try await send(
            "PATCH", "/fhir/\(target)", as: credential,
            headers: headers + [("content-type", JSONPatch.mediaType)],
            body: Array("[\(operations)]".utf8))
    }

    /// Writes a resource under the id that `reference` names; `more` are further members.
    @discardableResult func put(_ reference: String, _ more: String = "") async throws -> Int {
        let parts = reference.split(separator: "/")
        let answer = try await send(
            "PUT", "/fhir/\(reference)",
            json: #"{"resourceType":"\#(parts[0])","id":"\#(parts[1])"\#(more)}"#)
        #expect(answer.status < 300, "\(answer.text)")
        return answer.status
    }

    /// Sends a batch or transaction of requests, each written as `METHOD url`, with its resource.
    func bundle(
        _ type: String, _ requests: [(line: String, resource: String?)],
        headers: [(String, String)] = []
    ) async throws -> TestResponse {
        let entries = requests.map { line, resource in
            let parts = line.split(separator: " ")
            return #"{"request":{"method":"\#(parts[0])","url":"\#(parts[1])"}"#
                + (parts.count > 2 ? #","fullUrl":"\#(parts[2])""# : "")
                + (resource.map { #","resource":\#($0)}"# } ?? "}")
        }
        return try await send("POST", "/fhir", json: Family.bundle(type, entries), headers: headers)
    }

    /// How many resources a search finds.
    func total(_ search: String) async throws -> Int? {
        try await send("GET", "/fhir/\(search)").json["total"] as? Int
    }
}

extension TestResponse {
    /// The entries of a Bundle.
    var bundleEntries: [[String: Any]] { json["entry"] as? [[String: Any]] ?? [] }

    /// The status code of each entry of a Bundle.
    var entryStatuses: [Int] {
        bundleEntries.compactMap { entry in
            ((entry["response"] as? [String: Any])?["status"] as? String)
                .flatMap { Int($0.prefix(3)) }
        }
    }
}
