import CairnKit
import FoundationEssentials
package import Studies

/// A member's part of a sum.
package struct Summand: Codable, Sendable {
    /// Masked on their way, and added modulo 2^64.
    package var values: [Int64]
    /// Labels are not masked. The sum contains the labels of all members.
    package var labels: [String]

    package init(values: [Int64], labels: [String] = []) {
        self.values = values
        self.labels = labels
    }
}

/// A service that computes a member's part of one kind of sum.
package protocol SummandSource: Sendable {
    /// `SumQuestion.name` of its questions.
    var sumName: String { get }

    /// Computes the part with its noise. It is called once for each payment.
    ///
    /// It MUST refuse a question whose privacy loss exceeds `question.milliEpsilon`, which is what
    /// the ledger shows as paid, and MUST draw its noise with `share`.
    func summand(
        _ question: SumQuestion, of study: Study, _ participants: Participants, _ share: NoiseShare
    ) async throws -> Summand
}

/// A source that computes from the index, on a thread that may block.
package protocol BlockingSummandSource: SummandSource {
    /// As `summand`.
    func compute(
        _ question: SumQuestion, of study: Study, _ participants: Participants, _ share: NoiseShare
    ) throws -> Summand
}

extension BlockingSummandSource {
    package func summand(
        _ question: SumQuestion, of study: Study, _ participants: Participants, _ share: NoiseShare
    ) async throws -> Summand {
        try await BlockingPool.run { try self.compute(question, of: study, participants, share) }
    }
}

/// What all members are asked.
package struct SumQuestion: Codable, Sendable {
    /// Says which `SummandSource` answers.
    package let name: String
    package let body: String
    /// What it costs, in thousandths of epsilon.
    package let milliEpsilon: UInt64
    /// The number of values in an answer.
    package let length: Int

    package init(name: String, body: String, milliEpsilon: UInt64, length: Int) {
        self.name = name
        self.body = body
        self.milliEpsilon = milliEpsilon
        self.length = length
    }

    /// A question whose body is a value in canonical JSON.
    package init(name: String, asking value: some Encodable, milliEpsilon: UInt64, length: Int)
        throws
    {
        let body = String(decoding: try canonicalJSON(value), as: UTF8.self)
        self.init(name: name, body: body, milliEpsilon: milliEpsilon, length: length)
    }

    /// The value in its body.
    package func decoded<Value: Decodable>() throws -> Value {
        do { return try JSONDecoder().decode(Value.self, from: Data(body.utf8)) } catch {
            throw NodeError(.badRequest, "the query is not in the expected format")
        }
    }
}

/// The first call: asks a member for a key.
struct SumOpening: Codable, Sendable {
    static let call = "sums.open"

    let study: String
    /// The asking node's newest block.
    let height: UInt64
}

/// A member's key for one sum.
struct SumOffer: Codable, Sendable {
    let node: String
    /// X25519.
    let key: Data
    /// The node's signature, so that the researcher's node cannot substitute its own key.
    let signature: Data
    /// Changes with any record or research choice at the member, whatever a query matches.
    let dataVersion: String

    static func message(study: Identifier, key: Data) -> [UInt8] {
        Array("cairn/v1/sum-key\0".utf8) + study.bytes + key
    }
}

/// The second call: asks a member for its masked part.
struct SumOrder: Codable, Sendable {
    static let call = "sums.add"

    let study: String
    let question: SumQuestion
    let offers: [SumOffer]
    /// The block with the payment.
    var height: UInt64 = 0

    /// What is paid for. The members' keys are used once, so a payment buys one draw of noise. They
    /// also keep the ledger from showing what was asked.
    var digest: Digest {
        get throws {
            let paid = SumOrder(study: study, question: question, offers: offers)
            return .sha256(Array("cairn/v1/sum\0".utf8) + (try canonicalJSON(paid)))
        }
    }
}
