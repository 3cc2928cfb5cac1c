import FHIR
import FHIRAPI
import Foundation
import Testing

/// One page of a search, with each resource as `Type/id`.
struct SearchSet {
    let bundle: JSONView

    var matches: [String] { references(mode: "match") }
    var included: [String] { references(mode: "include") }
    var total: Int? { bundle["total"]?.numberText.flatMap { Int($0) } }

    /// The path and query of a link.
    func link(_ relation: String) -> String? {
        let url = bundle.items("link").first { $0["relation"]?.string == relation }?["url"]?.string
        return url.flatMap { url in url.firstRange(of: "/fhir").map { "\(url[$0.lowerBound...])" } }
    }

    private func references(mode: String) -> [String] {
        bundle.items("entry").filter { $0["search"]?["mode"]?.string == mode }
            .compactMap { $0["resource"]?.reference }
    }
}

extension TestServer {
    /// More pages than any test has: next links that go in a circle end here.
    private static let pagesMax = 200

    /// The request target of a search that is written without percent-encoding, relative to the
    /// base URL.
    static func target(ofSearch search: String) -> String {
        let encoded = search.addingPercentEncoding(
            withAllowedCharacters: CharacterSet(charactersIn: "a"..."z")
                .union(CharacterSet(charactersIn: "A"..."Z"))
                .union(CharacterSet(charactersIn: "0123456789-._/?&=:,*$")))
        return (search.hasPrefix("?") ? "/fhir" : "/fhir/") + (encoded ?? search)
    }

    /// All pages of a search that succeeds.
    func pages(
        of search: String, as credential: Credential? = nil, headers: [(String, String)] = []
    ) async throws -> [SearchSet] {
        var pages: [SearchSet] = []
        var target: String? = Self.target(ofSearch: search)
        while let next = target, pages.count < Self.pagesMax {
            let answer = try await send("GET", next, as: credential, headers: headers)
            guard answer.status == 200 else {
                Issue.record("\(search): \(answer.status) \(answer.text)")
                break
            }
            pages.append(SearchSet(bundle: try JSONDocument(parsing: answer.body).root))
            target = pages.last?.link("next")
        }
        return pages
    }

    /// Expects each search to find these ids, separated by blanks: the matches, in this order where
    /// the search sorts, then the included resources, each after a `+`.
    func expectResults(
        _ cases: KeyValuePairs<String, String>, as credential: Credential? = nil,
        sourceLocation: SourceLocation = #_sourceLocation
    ) async throws {
        func ids(_ references: [String]) -> [String] {
            references.map { String($0.drop { $0 != "/" }.dropFirst()) }
        }
        for (search, expected) in cases {
            let pages = try await pages(of: search, as: credential)
            let matches = ids(pages.flatMap(\.matches))
            let included = ids(pages.flatMap(\.included)).sorted().map { "+" + $0 }
            let found = (search.contains("_sort=") ? matches : matches.sorted()) + included
            #expect(
                found.joined(separator: " ") == expected, "\(search)",
                sourceLocation: sourceLocation)
        }
    }

    /// Stores resources that are separated by empty lines, one after the other.
    func store(paragraphs: String) async throws {
        try await store(paragraphs.components(separatedBy: "\n\n"))
    }
}
