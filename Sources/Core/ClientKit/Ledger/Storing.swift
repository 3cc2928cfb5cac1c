import FHIR

extension CairnHTTPClient {
    /// Starts a scrub of all fragments, and returns its start time in ms since 1970.
    package func beginScrub() async throws -> Int {
        let answer = try await send(ClientRequest(.post, "/api/v1/storage/scrub"))
        let began = try JSONDocument(parsing: answer.body).root["beganMs"]?.numberText
        guard let began = began.flatMap({ Int($0) }) else {
            throw ClientError.unexpected(what: "the start time of the scrub is missing")
        }
        return began
    }
}
