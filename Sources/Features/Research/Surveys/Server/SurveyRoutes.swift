import CairnKit

/// The JSON API of surveys. Bytes are hexadecimal. No path names a survey, which a proxy would log.
enum SurveyRoutes {
    static let list = Route<NoBody, SurveyList>(.get, "/api/v1/surveys")
    static let create = Route<SurveyQuestion, Survey>(.post, "/api/v1/surveys")
    static let close = Route<SurveyReference, Survey>(.post, "/api/v1/surveys/closures")
    static let prove = Route<SurveyReference, SurveyProof>(.post, "/api/v1/surveys/proofs")
    static let issue = Route<SurveyTokenRequest, SurveyTokenResponse>(
        .post, "/api/v1/surveys/tokens")
    static let answer = Route<SurveyAnswer, SurveyReceipt>(.post, "/api/v1/surveys/answers")
}

struct SurveyReference: Codable, Sendable { let survey: String }

struct SurveyProof: Codable, Sendable { let proof: String }

struct SurveyTokenRequest: Codable, Sendable { let survey, blinded: String }

struct SurveyTokenResponse: Codable, Sendable { let blindSignature: String }

struct SurveyAnswer: Codable, Sendable {
    let survey, nonce, signature: String
    let choices: [String]
}

struct SurveyReceipt: Codable, Sendable {
    /// The token was spent before, and its first answer stands.
    let repeated: Bool
}
