import Foundation
import Testing

/// A server whose administrator is its privacy officer, too, and what is told of it on the command
/// line.
struct ErasureBench {
    let folder: TempFolder
    let server: RunningServer
    let client: HTTPClient

    var data: String { server.data }

    static func start(_ name: String, delayDays: Int = 0) async throws -> ErasureBench {
        let folder = try TempFolder(name)
        let server = try await RunningServer.start(
            folder.path + "/data", arguments: ["--erasure-delay", "\(delayDays)"])
        let client = try await server.client()
        let person = try #require(
            try await client.get("/api/v1/people/me").object["id"] as? String)
        let granted = try await server.run(["person", "grant", "privacy-officer", person])
        #expect(granted.exit == 0, "\(granted)")
        return ErasureBench(folder: folder, server: server, client: client)
    }

    /// Patients of one transaction, so that they share what is sealed together; gives their ids.
    func patients(_ families: [String]) async throws -> [String] {
        let entries = families.map {
            #"{"resource":\#(Sample.patient(family: $0)),"#
                + #""request":{"method":"POST","url":"Patient"}}"#
        }.joined(separator: ",")
        let bundle = #"{"resourceType":"Bundle","type":"transaction","entry":[\#(entries)]}"#
        let answer = try await client.send("POST", "/fhir", Data(bundle.utf8))
        let made = try #require(answer.object["entry"] as? [[String: Any]], "\(answer)")
        return try made.map { entry in
            let response = try #require(entry["response"] as? [String: Any])
            let parts = try #require(response["location"] as? String).split(separator: "/")
            return try #require(
                parts.firstIndex(of: "Patient").map { String(parts[$0 + 1]) })
        }
    }

    /// The erasure that an answer of 410 names.
    static func certificate(of answer: HTTPAnswer) -> String? {
        guard answer.status == 410 else { return nil }
        return answer.issue?.text.split { !$0.isHexDigit }.first { $0.count == 64 }
            .map(String.init)
    }
}
