import Foundation
import Testing

@Suite("A node below a path of its host")
struct PublicPathTests {
    @Test func theAPITheCommandsAndTheConsoleStayBelowThePath() async throws {
        let folder = try TempFolder("path")
        let port = try Network.freePort()
        let base = "http://localhost:\(port)/his/cairn"
        let server = try await RunningServer.start(
            folder.path + "/data", listen: "127.0.0.1:\(port)", arguments: ["--public-url", base])
        let token = try await server.token()
        // A proxy may remove the path or leave it.
        for url in [server.url, base] {
            let made = try await HTTPClient(url: url, token: token)
                .send("POST", "/fhir/Patient", Data(Sample.patient(family: "Okafor").utf8))
            #expect(made.headers["location"]?.hasPrefix("\(base)/fhir/Patient/") == true, "\(made)")
        }
        let smart = try await HTTPClient(url: base).get("/fhir/.well-known/smart-configuration")
        #expect(smart.object["token_endpoint"] as? String == "\(base)/oauth/token")

        let link = try await server.run(["link", "--server", base])
        let login = try #require(link.stdout.firstMatch(of: /http\S+/), "\(link)").0
        #expect(login.hasPrefix("\(base)/#login="))
        let browser = try await Browser.start(width: 1_280)
        try await browser.open(String(login))
        try await browser.wait("document.querySelector('[data-do=leave]')")
        let paths = try await browser.cookies().filter { $0["httpOnly"] as? Bool == true }
        #expect(paths.map { $0["path"] as? String } == ["/his/cairn"])
        try await browser.open("\(base)/patients?q=Okafor")
        try await browser.open(
            try await browser.text("document.querySelector('main a[href*=\"/patients/\"]').href"))
        try await browser.wait("performance.getEntries().some((e) => e.name.includes('/timeline'))")
        let outside = try await browser.text(
            """
            [...document.querySelectorAll('[href], [src], [action]')]
                .map((e) => e.href ?? e.src ?? e.action)
                .concat(performance.getEntriesByType('resource').map((e) => e.name))
                .filter((url) => !url.startsWith('\(base)/')).join(' ')
            """)
        #expect(outside == "")
        try await browser.quit()
    }

    @Test func aPathOfTheNodesOwnIsRefused() async throws {
        let folder = try TempFolder("path")
        let result = try await CairnBinary.run([
            "serve", "--data", folder.path + "/data", "--listen", "127.0.0.1:0", "--public-url",
            "https://records.example.org/fhir",
        ])
        #expect(result.exit != 0 && result.stderr.contains("one of the node's own"), "\(result)")
    }
}
