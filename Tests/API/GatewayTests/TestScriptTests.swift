import FHIR
import Foundation
import TestSupport
import Testing

/// Runs the public FHIR TestScripts against a server that holds a few patients.
@Suite(.enabled(if: SharedData.isPresent, "\(SharedData.absence)")) struct TestScriptTests {
    /// Scripts that fail, by file name, with the reason. One that passes must leave this list.
    private static let exceptions: [String: String] = [:]

    @Test func everyScriptPassesOrIsAListedException() async throws {
        let files = SharedData.files("vectors/testscripts")
        try #require(!files.isEmpty)
        try await TestServer.with { server in
            for transaction in try Family().transactions {
                let loaded = try await server.send("POST", "/fhir", json: transaction.json)
                try #require(loaded.status == 200, "\(loaded.text)")
            }
            for file in files {
                let name = file.deletingPathExtension().lastPathComponent
                let script = try JSONDocument(parsing: try SharedData.bytes(file)).root
                let failures = try await TestScriptRunner(server: server).failures(of: script)
                if let reason = Self.exceptions[name] {
                    #expect(!failures.isEmpty, "\(name) passes; remove its exception: \(reason)")
                } else {
                    #expect(failures.isEmpty, "\(name)")
                }
            }
        }
    }
}

/// Executes the part of TestScript that needs no fixtures or variables. Anything else is an error,
/// never a pass.
private struct TestScriptRunner {
    struct Unsupported: Error {
        let what: String
    }

    let server: TestServer

    /// The assertions that do not hold.
    func failures(of script: JSONView) async throws -> [String] {
        for key in ["fixture", "variable", "setup", "teardown"] where script[key] != nil {
            throw Unsupported(what: key)
        }
        let actions = list(script["test"]).flatMap { list($0["action"]) }
        try #require(actions.contains { $0["assert"] != nil })
        var response: TestResponse?
        var failures: [String] = []
        for action in actions {
            if let operation = action["operation"] { response = try await send(operation) }
            guard let assertion = action["assert"] else { continue }
            let last = try #require(response)
            if try !holds(assertion, last) {
                let label = assertion["label"]?.string ?? "assertion"
                failures.append("\(label): \(last.status) \(last.text.prefix(300))")
            }
        }
        return failures
    }

    private func list(_ array: JSONView?) -> [JSONView] { array.map { Array($0.elements) } ?? [] }

    private func send(_ operation: JSONView) async throws -> TestResponse {
        let type = operation["resource"]?.string.map { "/" + $0 } ?? ""
        let parameters = operation["params"]?.string ?? ""
        let code = operation["type"]?["code"]?.string ?? ""
        let path =
            switch code {
            case "capabilities": "/metadata" + parameters
            case "history": type + "/_history" + parameters
            case "read", "vread", "search": type + parameters
            default: throw Unsupported(what: "operation \(code)")
            }
        let headers = list(operation["requestHeader"]).map {
            ($0["field"]?.string ?? "", $0["value"]?.string ?? "")
        }
        return try await server.send(
            "GET", "/fhir" + path.replacing("|", with: "%7C"), headers: headers)
    }

    private func holds(_ assertion: JSONView, _ response: TestResponse) throws -> Bool {
        let (actual, expected) = try operands(assertion, response)
        switch assertion["operator"]?.string ?? "equals" {
        case "equals": return actual == expected
        case "notEquals": return actual != expected
        case "in": return expected.split(separator: ",").contains(actual[...])
        case "notIn": return !expected.split(separator: ",").contains(actual[...])
        case "empty": return actual.isEmpty
        case "notEmpty": return !actual.isEmpty
        case "contains": return actual.contains(expected)
        case "notContains": return !actual.contains(expected)
        case "matchesRegex": return actual.range(of: expected, options: .regularExpression) != nil
        case "matchesMimeClass": return actual.prefix { $0 != ";" }.hasSuffix(expected)
        case let other: throw Unsupported(what: "operator \(other)")
        }
    }

    private func operands(_ assertion: JSONView, _ response: TestResponse) throws
        -> (actual: String, expected: String)
    {
        if let code = assertion["responseCode"]?.string { return ("\(response.status)", code) }
        if let text = assertion["responseBody"]?.string { return (response.text, text) }
        if let type = assertion["contentType"]?.string {
            return (response.headers["content-type"] ?? "", type)
        }
        guard let field = assertion["headerField"]?.string else {
            throw Unsupported(what: "assertion \(assertion.members.compactMap(\.key.string))")
        }
        return (response.headers[field.lowercased()] ?? "", assertion["value"]?.string ?? "")
    }
}
