import FoundationEssentials
package import LedgerCore
import NodeSupport

/// A request of another member's node. Its certificate proves the member, and no person there.
package struct MemberCall: Sendable {
    /// Says which handler it is for.
    package let name: String
    /// The member that asks.
    package let member: Identifier
    let body: Data

    /// Decodes what was asked.
    ///
    /// - Throws: `NodeError.badRequest`.
    package func question<Question: Decodable>(as type: Question.Type = Question.self) throws
        -> Question
    {
        try CallMessage.decode(body)
    }
}

/// A service that answers other members, at its member's primary. A call may arrive twice.
package protocol MemberCallHandler: Sendable {
    /// The answer; `nil` if the call's name is not its own. A `NodeError` reaches the caller.
    func answer(_ call: MemberCall) async throws -> (any Encodable)?
}

/// What travels between the nodes, as JSON.
enum CallMessage {
    /// Of a question or an answer: some thousand audit events or match candidates.
    static let bodyBytesMax = 4 << 20

    struct Request: Codable, Sendable {
        /// Random; the reply repeats it.
        let id: String
        let name: String
        let body: Data
        /// Whether the reply is padded, so that a relay does not learn its length.
        var isPadded: Bool?
    }

    struct Reply: Codable, Sendable {
        let id: String
        var body: Data?
        var failure: Failure?
    }

    struct Failure: Codable, Sendable {
        let code, message: String
        let hint: String?

        init(_ error: NodeError) {
            code = error.code.rawValue
            message = error.message
            hint = error.hint
        }

        var error: NodeError {
            // A 401 would tell the user that their session at this node has ended.
            let known = NodeError.Code(rawValue: code).map { $0 == .unauthorized ? .forbidden : $0 }
            return NodeError(known ?? .unavailable, message, hint: hint)
        }
    }

    static func encode(_ message: some Encodable) throws -> [UInt8] {
        [UInt8](try JSONEncoder().encode(message))
    }

    static func body(_ value: some Encodable) throws -> Data {
        let body = try JSONEncoder().encode(value)
        guard body.count <= bodyBytesMax else {
            throw NodeError(.tooLarge, "a message between members exceeds \(bodyBytesMax) bytes")
        }
        return body
    }

    static func decode<Message: Decodable>(_ bytes: some Sequence<UInt8>) throws -> Message {
        guard let message = try? JSONDecoder().decode(Message.self, from: Data(bytes)) else {
            throw NodeError(.badRequest, "another member's message is not in the expected format")
        }
        return message
    }
}
