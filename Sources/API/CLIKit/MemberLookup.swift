import ArgumentParser
package import ClientKit
package import LedgerCore

/// Finds members of the network by what a user typed.
package enum MemberLookup {
    /// A member by its name or id.
    package static func find(
        _ text: String, _ client: CairnHTTPClient, _ channel: String
    ) async throws -> (id: Identifier, name: String) {
        let roll = try await client.contracts(channel: channel).roll
        let found = roll.filter { $0.name == text || "\($0.id)" == text }
        guard found.count == 1 else {
            throw CommandFailure.usage(
                found.isEmpty
                    ? "no member is called \(text)" : "several members are called \(text)",
                hint: "members are: "
                    + roll.map { "\($0.name) (\($0.id))" }.joined(separator: ", "))
        }
        return found[0]
    }
}
