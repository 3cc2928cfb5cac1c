import FHIR
import FHIRAPI
import Foundation
import TestSupport
import Testing

extension TestServer {
    /// Stores resources under their own ids.
    func store(_ resources: [String]) async throws {
        let entries = try resources.map { json in
            let root = try JSONDocument(parsing: json).root
            return #"{"resource":\#(json),"request":{"method":"PUT","url":"\#(root.reference)"}}"#
        }
        let stored = try await send("POST", "/fhir", json: Family.bundle("transaction", entries))
        try #require(stored.status == 200, "\(stored.text.prefix(2_000))")
    }

    /// The answer of an operation that succeeds; by POST where there is a body.
    func invoke(
        _ path: String, _ body: String? = nil, as credential: Credential? = nil
    ) async throws -> JSONView {
        let answer = try await send(
            body == nil ? "GET" : "POST", "/fhir/" + path, as: credential,
            headers: body == nil ? [] : [("content-type", "application/fhir+json")],
            body: body.map { Array($0.utf8) })
        try #require(answer.status == 200, "\(path): \(answer.text)")
        return try JSONDocument(parsing: answer.body).root
    }

    /// Expects a GET to fail with a status and an OperationOutcome that has some words.
    func expectRefusals(_ cases: [(path: String, status: Int, words: String)]) async throws {
        for (path, status, words) in cases {
            let answer = try await send("GET", "/fhir/" + path)
            #expect(
                answer.status == status && answer.isOutcome && answer.text.contains(words),
                "\(path): \(answer.status) \(answer.text)")
        }
    }
}

extension JSONView {
    var source: String { String(decoding: rawBytes, as: UTF8.self) }
    var reference: String { "\(self["resourceType"]?.string ?? "")/\(self["id"]?.string ?? "")" }
    /// Of a Bundle.
    var entryResources: [JSONView] { items("entry").compactMap { $0["resource"] } }
    var entryIDs: [String] { entryResources.compactMap { $0["id"]?.string } }

    /// Of Parameters, or of a parameter with parts.
    func named(_ name: String) -> [JSONView] {
        (items("parameter") + items("part")).filter { $0["name"]?.string == name }
    }

    func value(named name: String) -> JSONView? { named(name).first?.choiceValue?.value }

    /// A JSON file of the shared test data.
    static func shared(_ path: String) throws -> JSONView {
        let url = try #require(SharedData.root).appendingPathComponent(path)
        return try JSONDocument(input: try SharedData.bytes(url)).root
    }
}
