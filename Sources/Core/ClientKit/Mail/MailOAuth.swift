import FHIR
import Synchronization

/// Gets the access tokens of XOAUTH2 with the client credentials grant (RFC 6749 section 4.4).
package final class MailOAuth: Sendable {
    private static let answerBytesMax = 64 << 10

    private let tokenURL, clientID, scope: String
    private let secret: @Sendable () throws -> String
    private let cached = Mutex<(token: String, until: ContinuousClock.Instant)?>(nil)

    /// - Parameters:
    ///   - scope: by default that of Microsoft 365.
    ///   - secret: read for each token, since client secrets expire.
    package init(
        tokenURL: String, clientID: String, scope: String?,
        secret: @escaping @Sendable () throws -> String
    ) {
        self.tokenURL = tokenURL
        self.clientID = clientID
        self.secret = secret
        self.scope = scope ?? "https://outlook.office365.com/.default"
    }

    /// Called when the mail server refuses the token.
    func forget() { cached.withLock { $0 = nil } }

    func token() async throws -> String {
        if let known = cached.withLock({ $0 }), known.until > .now { return known.token }
        let http = OutsideClient()
        let (status, body): (Int, JSONView)
        do {
            let form = [
                "grant_type": "client_credentials", "client_id": clientID,
                "client_secret": try secret(), "scope": scope,
            ]
            .map { "\($0)=\(RequestTarget.segment($1))" }.joined(separator: "&")
            let answer = try await http.post(
                tokenURL, mediaType: "application/x-www-form-urlencoded", Array(form.utf8),
                limitBytes: Self.answerBytesMax)
            status = answer.status
            body = try JSONDocument(parsing: answer.body).root
            await http.shutdown()
        } catch {
            await http.shutdown()
            throw MailServer.Refusal(
                description: "mailTokenURL gave no OAuth response, or mailPassword cannot be read")
        }
        guard status == 200, let token = body["access_token"]?.string else {
            let code = body["error"]?.string?.prefix(40).prefix { $0.isLetter || $0 == "_" }
            throw MailServer.Refusal(
                description: "mailTokenURL refused a token: HTTP \(status) \(code ?? "")")
        }
        let seconds = body["expires_in"]?.scalarText.flatMap { UInt32($0) } ?? 0
        cached.withLock { $0 = (token, .now + .seconds(seconds / 2)) }
        return token
    }
}
