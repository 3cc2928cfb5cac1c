import CairnKit

/// What a patient's home member asks the members that she has connected.
extension Accounts {
    /// A sentence for each member whose results or fills a connected one holds. A connection brings
    /// only a member's own records.
    package func recordsKeptElsewhere(_ account: Account) async throws -> [String] {
        let answers: [(connection: Connection, answer: [Identifier]?, problem: String?)] =
            await ask(try connections(of: account), .thirdParties)
        return try answers.flatMap { connection, members, problem -> [String] in
            let provider = connection.memberName
            guard let members else { return [problem].compactMap(\.self) }
            return try members.map(memberName).map { source in
                localized(
                    """
                    \(provider) has results or dispensing records from \(source) that are not \
                    shown here. Ask \(provider) for them.
                    """)
            }
        }
    }

    /// Asks the members of some connections side by side; a failure is a sentence.
    func ask<Answer: Decodable & Sendable>(_ connections: [Connection], _ name: PortalCall) async
        -> [(connection: Connection, answer: Answer?, problem: String?)]
    {
        await withTaskGroup(of: (Int, Answer?, String?).self) { [node] group in
            for (position, connection) in connections.enumerated() {
                group.addTask {
                    do {
                        let answer: Answer = try await node.memberCalls.ask(
                            connection.member, name.rawValue, "\(connection.id)")
                        return (position, answer, nil)
                    } catch {
                        let message = (error as? NodeError)?.message ?? "the request failed"
                        let isSilent = message == "\(connection.memberName) cannot be reached"
                        return (
                            position, nil,
                            isSilent
                                ? localized("\(connection.memberName) cannot be reached.")
                                : ConsolePage.sentence(message)
                        )
                    }
                }
            }
            var answers: [(Int, Answer?, String?)] = []
            for await answer in group { answers.append(answer) }
            return answers.sorted { $0.0 < $1.0 }.map { (connections[$0.0], $0.1, $0.2) }
        }
    }
}
