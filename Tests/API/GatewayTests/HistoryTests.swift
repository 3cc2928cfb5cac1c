import Foundation
import Testing

/// The history of a type and of the system.
@Suite(.serialized, .sharedServer) struct HistoryTests {
    /// `Type/id version` of all entries, following the next links.
    private func versions(_ path: String) async throws -> [String] {
        let server = try SharedServer.server
        var versions: [String] = []
        var next: String? = "/fhir/\(path)"
        while let target = next {
            let page = try await server.send("GET", target)
            try #require(page.json["type"] as? String == "history", "\(page.text)")
            versions += page.bundleEntries.map { entry in
                let url = (entry["fullUrl"] as? String)?.components(separatedBy: "/fhir/").last
                let etag = (entry["response"] as? [String: Any])?["etag"] as? String
                return "\(url ?? "") \(etag?.filter(\.isNumber) ?? "")"
            }
            let links = page.json["link"] as? [[String: Any]]
            next = (links?.first { $0["relation"] as? String == "next" }?["url"] as? String)?
                .replacing("http://127.0.0.1:\(server.port)", with: "")
        }
        return versions
    }

    @Test func versionsComeNewestFirstInPages() async throws {
        let server = try SharedServer.server
        for reference in ["Device/a", "Location/b", "Device/c", "Device/a"] {
            try await server.put(reference)
        }
        _ = try await server.send("DELETE", "/fhir/Device/c")
        let all = ["Device/c 2", "Device/a 2", "Device/c 1", "Location/b 1", "Device/a 1"]
        #expect(try await versions("_history?_count=2").starts(with: all))
        #expect(try await versions("Device/_history?_count=1") == all.filter { $0 < "L" })
        #expect(try await versions("Device/_history?_count=5000&_since=").count == 4)
        #expect(try await versions("Binary/_history").isEmpty)
        let meta = try await server.send("GET", "/fhir/Location/b").json["meta"] as? [String: Any]
        let since = try #require(meta?["lastUpdated"] as? String).replacing("Z", with: "+00:00")
        #expect(try await versions("_history?_since=\(since)&_count=3") == Array(all[..<4]))
        #expect(try await versions("Device/a/_history?_since=\(since)") == ["Device/a 2"])
        let batch = try await server.bundle(
            "batch", [("GET Device/_history", nil), ("GET _history?_count=1", nil)])
        let pages = batch.bundleEntries.map {
            ($0["resource"] as? [String: Any])?["entry"] as? [Any]
        }
        #expect(pages.map { $0?.count } == [4, 1], "\(batch.text)")
    }

    @Test func atFindsTheVersionsThatWereCurrent() async throws {
        let server = try SharedServer.server
        var times: [String] = []
        for _ in 0..<3 {
            try await server.put("Organization/o")
            let meta = try await server.send("GET", "/fhir/Organization/o").json["meta"]
            times.append(try #require((meta as? [String: Any])?["lastUpdated"] as? String))
        }
        for (period, numbers) in [
            (times[1], [2]), ("2001", []), ("2999-01", [3]), ("ge" + times[1], [3, 2]),
            ("lt" + times[1], [1]), ("ge2001&_at=le" + times[1], [2, 1]),
            ("le\(times[1])&_since=\(times[1])", [2]),
        ] as [(String, [Int])] {
            for path in ["Organization/o/", "Organization/", ""] {
                let found = try await versions("\(path)_history?_count=1&_at=\(period)")
                #expect(
                    found.filter { $0.hasPrefix("Org") } == numbers.map { "Organization/o \($0)" },
                    "\(path) \(period)")
            }
            #expect(
                try await server.total("Organization/o/_history?_at=" + period) == numbers.count)
        }
    }

    @Test(arguments: [
        "_at=ne2020", "_at=2020&_at=2021", "_since=yesterday", "_count=x", "_count=0", "_cursor=2",
        "name=x",
    ])
    func whatAHistoryDoesNotKnowIsRefused(query: String) async throws {
        let answer = try await SharedServer.server.send("GET", "/fhir/Patient/_history?\(query)")
        #expect(answer.status == 400 && answer.isOutcome)
    }

    @Test func aResourceIsCreatedAgainAfterItsDeletion() async throws {
        let server = try SharedServer.server
        #expect(try await server.put("Patient/back") == 201)
        _ = try await server.send("DELETE", "/fhir/Patient/back")
        #expect(try await server.put("Patient/back") == 201)
        let put = ("PUT Patient/back", #"{"resourceType":"Patient","id":"back"}"#)
        let batch = try await server.bundle("batch", [put, ("DELETE Patient/back", nil), put])
        #expect(batch.entryStatuses == [200, 204, 201])
        for path in ["Patient/back/_history", "Patient/_history"] {
            let history = try await server.send("GET", "/fhir/\(path)")
            #expect(history.entryStatuses == [201, 204, 200, 201, 204, 201])
        }
    }
}
