import Foundation
import Testing

@Suite("A dismissal during an outage") struct OfflineDismissalTests {
    @Test(.soak) func theCommandEndsAccessAndAPasskeyReleasesTheWrite() async throws {
        let network = try await Network.pair()
        _ = try await network.second().stop()
        try await network.startClinic()
        let clinic = try network.second()
        let wallet = network.folder.path + "/nurse.wallet"
        @discardableResult func run(_ arguments: String...) async throws -> String {
            let result = try await clinic.run(arguments)
            try #require(result.exit == 0, "\(result)")
            return result.stdout.trimmingCharacters(in: .newlines)
        }
        func id(_ client: HTTPClient) async throws -> String {
            try #require(try await client.get("/api/v1/people/me").object["id"] as? String)
        }
        try await run("wallet", "new", "--out", wallet)
        try await Network.eventually("the clinic is online") {
            let result = try await clinic.run([
                "person", "enrol", "--wallet-public", wallet, "--role", "nurse",
            ])
            return (result.exit == 0, "\(result)")
        }
        let nurse = HTTPClient(url: clinic.url, token: try await run("token", "--wallet", wallet))
        try await run("person", "grant", "privacy-officer", id(clinic.client()))

        let url = clinic.url.replacing("127.0.0.1", with: "localhost")
        let browser = try await Browser.start(width: 1_280, height: 844)
        try await browser.addAuthenticator()
        let desk = ConsoleDesk(browser: browser, url: url, width: 1_280)
        try await browser.open(run("link", "--server", url))
        try await browser.wait("document.querySelector(`a[href='/outbox']`)")
        try await browser.open(url + "/keys")
        try await browser.wait("document.querySelector('#make[data-ready]:not(:disabled)')")
        try await browser.run("document.querySelector('#make').click()")
        try await browser.wait("document.querySelector('#state[data-registered]')")

        _ = try await network.hospital.stop()
        let body = Data(#"{"resourceType":"Patient","id":"a"}"#.utf8)
        #expect(try await nurse.send("PUT", "/fhir/Patient/a", body).status == 201)
        #expect(try await run("person", "leave", id(nurse), "--json").contains("pending"))
        #expect(try await nurse.get("/fhir/Patient/a").status == 401)

        try await network.startHospital()
        try await Network.eventually("the write is held, and the revocation sent") {
            let list = try await run("outbox", "list")
            return (list.contains("1 held") && !list.contains("person leave"), list)
        }
        try await browser.open(url + "/outbox")
        try await desk.click("Sign and release")
        try await desk.see("Nothing is held")
        try await browser.quit()
        let proof = network.folder.path + "/proof"
        try await Network.eventually("it is final") {
            let made = try await clinic.run(["proof", "Patient/a", "--out", proof])
            return (made.exit == 0, "\(made)")
        }
        let genesis = network.hospitalData + "/genesis.cairn"
        let report = try await run("verify", "--proof", proof, "--trust", genesis, "--json")
        #expect(report.contains("releasedBy"))
        for result in try await network.stopAndVerify() { #expect(result.exit == 0, "\(result)") }
    }
}
