import Foundation
import Testing

@Suite(.sharedServer) struct ConsoleAssetTests {
    /// The scripts that a page loads at once stay below 100 kB. All load only each other.
    @Test(arguments: [
        ["login.js"], ["shell.js", "glass.js", "sign.js"], ["patient.js", "forms.js"],
    ])
    func scriptsAreSmallAndSameOrigin(scripts: [String]) async throws {
        let server = try SharedServer.server
        var bytes = 0
        var seen = Set<String>()
        var open = scripts
        var onDemand = [String]()
        while let name = open.last ?? onDemand.popLast() {
            let isAtOnce = open.popLast() != nil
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
            if isAtOnce { bytes += answer.body.count }
            let parts = answer.text.components(separatedBy: "\"./")
            for (before, line) in zip(parts, parts.dropFirst()) {
                let next = String(line.prefix { $0 != "\"" })
                if isAtOnce, !before.hasSuffix("import(") {
                    open.append(next)
                } else {
                    onDemand.append(next)
                }
            }
        }
        #expect(seen.count > scripts.count && bytes < 100_000)
        #expect(try await server.send("GET", "/assets/..%2fgenesis").status == 404)
    }
}
