import Foundation
import Testing

extension WholePathTests {
    @Test(.soak) func noTextOfATranslatedPageBypassesTheCatalogues() async throws {
        let person = try FullDemo.current.person("patient")
        let crawl = try ChildProcess(
            CairnBinary.repository.appending(path: "Tests/Languages/crawl.py").path,
            [person.url, try #require(person.patient)])
        let result = try await crawl.result(timeoutSeconds: 900)
        #expect(result.exit == 0, "\(result.stdout)\(result.stderr)")
    }
}
