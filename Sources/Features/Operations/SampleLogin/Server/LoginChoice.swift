import CairnKit
import FoundationEssentials

/// A sample person whom the login page offers. `cairn demo` writes the list into each node's data
/// directory.
package struct LoginChoice: Codable, Sendable {
    /// A P-256 key of the person that is on the ledger, with which the node signs for them.
    package struct Key: Codable, Sendable {
        let id: String
        /// The private key, as DER.
        let pkcs8: Data

        /// - Parameter id: The key's id on the ledger.
        package init(id: String, pkcs8: [UInt8]) {
            self.id = id
            self.pkcs8 = Data(pkcs8)
        }
    }

    /// Where the person logs in.
    package enum Account: Codable, Sendable {
        /// At this node.
        case local(person: String, keys: [Key])
        /// At another member's node.
        case remote(url: String)
    }

    /// Names the person in links and requests.
    let label: String
    let name: String
    /// The role and the member, in words.
    let title: String
    /// What to try as this person.
    let suggestion: String
    /// Text to copy for it, such as a prescription's token.
    let code: String?
    let account: Account

    /// A person takes under a kilobyte.
    private static let fileBytesMax = 256 * 1024

    package init(
        label: String, name: String, title: String, suggestion: String, code: String? = nil,
        account: Account
    ) {
        self.label = label
        self.name = name
        self.title = title
        self.suggestion = suggestion
        self.code = code
        self.account = account
    }

    /// Replaces the list in a node's data directory.
    package static func write(_ logins: [LoginChoice], toDirectory path: String) throws {
        try FileSystem.write(Array(try JSONEncoder().encode(logins)), to: file(path), mode: 0o600)
    }

    /// The list in a node's data directory; empty if there is none.
    static func read(fromDirectory path: String) throws -> [LoginChoice] {
        if FileSystem.isAbsent(file(path)) { return [] }
        let bytes = try FileSystem.read(file(path), limitBytes: fileBytesMax)
        return try JSONDecoder().decode([LoginChoice].self, from: Data(bytes))
    }

    private static func file(_ directory: String) -> String { "\(directory)/sample-logins.json" }
}
