import FHIR
import FHIRAPI
import Testing

@testable import NodeTestSupport

extension TestPerson {
    /// The id of a search's only match.
    func id(of query: String) async throws -> String {
        let found = try await find(query)
        try #require(found.count == 1, "\(query)")
        return try #require(found[0].at("id"))
    }
}

/// Ends an attribute, a text area and a drop-down list.
let markup = #""></textarea></select><img src=x onerror=alert(1)>"#
/// How a page shows its end.
let escaped = "&lt;img src=x onerror=alert(1)&gt;"

/// What a browser in UTC sends for a time.
func moment(inMinutes minutes: Int64 = 0) -> String {
    Instant.format(Int64(TestNode.clock()) + minutes * 60_000).prefix(16) + ":00+00:00"
}
