import ConsoleKit
import HTTPKit
import Hummingbird
import SignIn

extension ConsoleHandler {
    /// GET /home: the work that waits for the caller's roles, from every feature.
    func homePage() async throws -> Response {
        try requireNoQuery()
        let sections = try await handlers.content(.home, call)
        guard !sections.isEmpty else { return try await handlers.startingPlace(call) }
        return await page(title: "Home", kind: "home") { html in
            for section in sections { section(&html) }
        }
    }
}
