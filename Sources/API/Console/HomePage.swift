import ConsoleKit
import HTTPKit
import Hummingbird
import SignIn

extension Handlers {
    /// GET /home: the work that waits for the caller's roles, from every feature.
    func homePage(_ call: Call) async throws -> Response {
        try requireNoQuery(call)
        let sections = try await content(.home, call)
        guard !sections.isEmpty else { return try await startingPlace(call) }
        return await page(call, title: "Home", kind: "home") { html in
            for section in sections { section(&html) }
        }
    }
}
