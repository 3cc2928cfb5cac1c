import CairnKit

/// The routes below /api/v1/patient-links, and their bodies.
enum LinkAPI {
    static let queue = Route<NoBody, Queue>(.get, "/api/v1/patient-links")
    static let decide = Route<Decision, Links>(.post, "/api/v1/patient-links")
    static let links = Route<NoBody, Links>(.get, "/api/v1/patient-links/{id}")

    struct Patient: Codable {
        let id, record, name: String
        let birthDate: String?
        let member, memberName: String

        enum CodingKeys: String, CodingKey {
            case id, record, name, member
            case birthDate = "birth_date"
            case memberName = "member_name"
        }
    }

    struct Pair: Codable {
        let patient, other: Patient
        let grade: MatchGrade
        let score: Double
        let mayBeTwins: Bool

        enum CodingKeys: String, CodingKey {
            case patient, other, grade, score
            case mayBeTwins = "may_be_twins"
        }
    }

    struct Queue: Codable {
        let pairs: [Pair]
        let more, complete: Bool
    }

    struct Link: Codable {
        let patient: Patient
        let basis: String
    }

    struct Links: Codable {
        let links: [Link]
    }

    struct Decision: Codable {
        let action: LinkAction
        let patient, other: String
    }
}
