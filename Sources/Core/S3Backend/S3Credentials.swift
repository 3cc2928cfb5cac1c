import BackendHTTP
import Glibc
import Vault

/// An S3 access key, redacted from descriptions and reflection.
package struct S3Credentials: Sendable, CustomStringConvertible, CustomReflectable {
    let keyID: String
    let secret: String
    /// Set for temporary credentials.
    let sessionToken: String?

    package var description: String { "S3 credentials" }
    package var customMirror: Mirror { Mirror(self, children: []) }
}

/// The source of credentials. It is read for each request, so a new key or session token takes
/// effect at once.
package enum S3CredentialSource: Hashable, Sendable {
    /// A file for the owner alone, with lines `aws_access_key_id = …`, `aws_secret_access_key = …`
    /// and perhaps `aws_session_token = …`, as the tools of AWS write them.
    case file(String)
    /// AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and perhaps AWS_SESSION_TOKEN.
    case environment

    private static let names = ["aws_access_key_id", "aws_secret_access_key", "aws_session_token"]

    /// Reads them. Throws `refused` where they are not there, or where others may read them.
    package func read() throws -> S3Credentials {
        let values: [String: String]
        let place: String
        switch self {
        case .file(let path):
            place = path
            values = try Self.values(path)
        case .environment:
            place = "the environment"
            values = Dictionary(
                uniqueKeysWithValues: Self.names.compactMap { name in
                    getenv(name.uppercased()).map { (name, String(cString: $0)) }
                })
        }
        guard let keyID = values[Self.names[0]], let secret = values[Self.names[1]] else {
            throw VaultError.refused("\(place) lacks \(Self.names[0]) or \(Self.names[1])")
        }
        // They go into headers, where a control character could end the line.
        guard values.values.allSatisfy({ $0.utf8.allSatisfy { (0x21...0x7e).contains($0) } }) else {
            throw VaultError.refused("the credentials in \(place) contain invalid characters")
        }
        return S3Credentials(keyID: keyID, secret: secret, sessionToken: values[Self.names[2]])
    }

    private static func values(_ path: String) throws(VaultError) -> [String: String] {
        var values: [String: String] = [:]
        for line in try CredentialsFile.read(path).split(whereSeparator: \.isNewline) {
            let parts = line.split(separator: "=", maxSplits: 1).map {
                $0.filter { !$0.isWhitespace }
            }
            guard parts.count == 2, names.contains(parts[0]), !parts[1].isEmpty else { continue }
            guard values.updateValue(parts[1], forKey: parts[0]) == nil else {
                throw VaultError.refused("\(path) has \(parts[0]) twice; keep one account in it")
            }
        }
        return values
    }
}
