import Foundation
import Testing

@Suite(.sharedServer) struct ConsoleAssetTests {
    /// A page's scripts together stay below 100 kB, and load only each other.
    @Test(arguments: [
        ["login.js"], ["shell.js", "glass.js", "sign.js"], ["patient.js", "forms.js"],
    ])
    func assetsAreSmallAndTheirOwn(scripts: [String]) async throws {
        let server = try SharedServer.server
        var bytes = 0
        var seen = Set<String>()
        var open = scripts
        while let name = open.popLast() {
            guard seen.insert(name).inserted else { continue }
            let answer = try await server.send(
                "GET", "/assets/\(name)", as: TestServer.Credential.none)
            #expect(answer.status == 200, "\(name)")
            #expect(answer.headers["content-type"] == "text/javascript; charset=utf-8")
            #expect(!answer.text.contains("innerHTML") && !answer.text.contains("://"), "\(name)")
            let etag = try #require(answer.headers["etag"])
            let again = try await server.send(
                "GET", "/assets/\(name)", headers: [("if-none-match", etag)])
            #expect(again.status == 304)
            bytes += answer.body.count
            for line in answer.text.components(separatedBy: "\"./").dropFirst() {
                open.append(String(line.prefix { $0 != "\"" }))
            }
        }
        #expect(seen.count > scripts.count && bytes < 100_000)
        #expect(try await server.send("GET", "/assets/..%2fgenesis").status == 404)
    }
}
