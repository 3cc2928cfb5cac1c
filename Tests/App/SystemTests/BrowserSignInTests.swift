import Foundation
import Testing

/// Sign-in behaviour that depends on a real browser.
@Suite("Sign-in in a browser", .serialized) struct BrowserSignInTests {
    /// A browser with the administrator's session, and the node's URL by host name.
    private func logIn(_ server: RunningServer) async throws -> (Browser, String) {
        let link = try await server.run(["link"]).stdout
            .trimmingCharacters(in: .whitespacesAndNewlines)
        let browser = try await Browser.start(width: 1_280)
        try await browser.open(link.replacing("127.0.0.1", with: "localhost"))
        try await browser.wait("document.querySelector('.me')")
        return (browser, server.url.replacing("127.0.0.1", with: "localhost"))
    }

    /// The session cookie is SameSite=Strict, so the POST itself arrives without it.
    @Test func aCrossSiteFormReachesTheConsentPageLoggedIn() async throws {
        let bench = try await Bench.start("authorize-post")
        let (browser, url) = try await logIn(bench.server)
        let redirect = "\(bench.server.url)/livez"
        let added = try await CairnBinary.run([
            "client", "add", "charts", "--redirect", redirect, "--data", bench.server.data,
        ])
        #expect(added.exit == 0, "\(added)")
        let inputs = [
            "client_id": "charts", "redirect_uri": redirect, "response_type": "code",
            "scope": "openid user/*.rs", "aud": "\(url)/fhir", "state": "s1",
            "code_challenge": String(repeating: "c", count: 43), "code_challenge_method": "S256",
        ].map { #"<input name="\#($0.key)" value="\#($0.value)">"# }.joined()
        let page = bench.folder.url("app.html")
        try Data(#"<form method="post" action="\#(url)/oauth/authorize">\#(inputs)</form>"#.utf8)
            .write(to: page)
        try await browser.open("file://\(page.path)")
        try await browser.run("setTimeout(() => document.forms[0].submit())")
        try await browser.wait(
            "document.readyState === 'complete' && document.querySelector('[data-do=allow]')")
        try await browser.run("document.querySelector('[data-do=allow]').click()")
        try await browser.wait("/^[?]code=.*&state=s1$/.test(location.search)")
        try await browser.quit()
    }

    /// Chromium's virtual authenticators all support ES256. One that cannot verify its user fails
    /// with the same `NotAllowedError`.
    @Test func aFailedPasskeyNamesTheRequiredAlgorithm() async throws {
        let bench = try await Bench.start("es256")
        let (browser, url) = try await logIn(bench.server)
        try await browser.open("\(url)/keys")
        try await browser.devtools("WebAuthn.enable")
        let options: [String: Any] = [
            "protocol": "ctap2", "transport": "internal", "hasResidentKey": true,
            "hasUserVerification": true, "isUserVerified": false,
        ]
        try await browser.devtools("WebAuthn.addVirtualAuthenticator", ["options": options])
        try await browser.wait("document.querySelector('#make[data-ready]')")
        try await browser.run("document.querySelector('#make').click()")
        try await browser.wait("document.querySelector('#state.bad')")
        let shown = try await browser.text("document.querySelector('#state').textContent")
        #expect(shown.contains("only ES256") && shown.contains("Windows Hello"), "\(shown)")
        try await browser.quit()
    }
}
