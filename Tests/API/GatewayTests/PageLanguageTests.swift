import Foundation
import Identity
import LedgerCore
import Testing

@Suite(.serialized, .sharedServer) struct PageLanguageTests {
    private func expect(_ answer: TestResponse, isIn tag: String) {
        let direction = tag == "ar" ? "rtl" : "ltr"
        #expect(answer.text.contains(#"<html lang="\#(tag)" dir="\#(direction)">"#))
        #expect(answer.headers["content-language"] == tag)
        #expect(answer.headers["vary"]?.contains("Accept-Language, Cookie") == true)
        #expect(answer.text.contains("href=\"#languages\"") == (tag != "en"))
    }

    @Test(arguments: [
        ("", "", "en"), ("ES-mx", "", "es"), ("fr, en;q=0.5, hi;q=0.8", "", "hi"),
        ("es;q=0, *", "", "en"), ("ar-XA, es", "", "ar"), ("es", "ar", "ar"), ("es", "en", "en"),
        ("hi", "xx", "hi"), (";;,q=,-", "", "en"),
    ])
    func languageCookieOverridesAcceptLanguage(accepted: String, chosen: String, tag: String)
        async throws
    {
        for path in ["/", "/network"] {
            let login = try await SharedServer.server.send(
                "GET", path, as: TestServer.Credential.none,
                headers: [
                    ("accept", "text/html"), ("accept-language", accepted),
                    ("cookie", "cairn-language=\(chosen)"),
                ])
            expect(login, isIn: tag)
            #expect(!login.text.contains("⟦"))
        }
    }

    @Test(arguments: [(Role.patient, "ar"), (.nurse, "es"), (.auditor, "en")])
    func aPageClaimsOnlyALanguageThatItHas(role: Role, tag: String) async throws {
        let server = try SharedServer.server
        let key = WalletKey.generate()
        _ = try await server.enrol(key, roles: [role])
        let browser = try await SessionTests.browser(server, as: .wallet(key))
        let headers = [("accept", "text/html, */*"), ("accept-language", "ar, es;q=0.5")]
        for (path, shown) in [("/keys", tag), ("/nowhere", tag), ("/network", "en")] {
            let page = try await browser.send("GET", path, headers)
            expect(page, isIn: shown)
            #expect(page.text.contains("غير متاحة بالعربية") == (shown != "ar"))
        }
        for path in ["/fhir/Patient/none", "/api/v1/nothing"] {
            let api = try await browser.send("GET", path, headers)
            #expect(api.headers["content-language"] == nil)
            #expect(try await api.text == browser.send("GET", path).text)
        }
    }

    @Test func anErrorWithoutATranslationKeepsItsDetails() async throws {
        let browser = try await SessionTests.browser(try SharedServer.server)
        for type in ["text/html", "*/*"] {
            let answer = try await browser.send(
                "GET", "/patients?colour=red", [("accept", type), ("accept-language", "es")])
            #expect(answer.status == 400 && answer.text.contains("No se aceptó la solicitud."))
            #expect(answer.text.contains("parameter"), "\(answer.text)")
        }
    }
}
