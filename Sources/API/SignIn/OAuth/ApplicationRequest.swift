import FHIRAPI
import Identity
import NodeSupport

/// What an application asks of a person: the query with which it sends them here (RFC 6749 section
/// 4.1.1, SMART App Launch 2.2).
struct ApplicationRequest {
    let client: OAuthClient
    /// Where the answer goes, registered for this client.
    let redirect: String
    /// The node's own address: an application that asks several servers sees whose answer it got.
    private let issuer: String
    private let state: String?
    let challenge: String
    let scopes: String
    /// The application's own mark of its question, for the ID token.
    let nonce: String?
    /// The patient from whose page the application was opened, by FHIR id.
    let launch: String?

    /// Reads a query.
    ///
    /// - Parameter base: under which applications know this node.
    /// - Throws: `NodeError.badRequest`, for the person to read, where client or redirect are not
    ///   registered: nobody is sent to an address that may be a stranger's. ``SentBack`` for any
    ///   other fault.
    init(_ query: String, _ clients: ClientRegistry, base: String) throws {
        do throws(OAuthError) {
            let form = try OAuthForm(query, once: ["client_id", "redirect_uri"])
            let id = try form.require("client_id")
            let redirect = try form.require("redirect_uri")
            guard let client = clients.client(id), client.takes(redirect: redirect) else {
                throw OAuthError(.invalidClient, "unknown client_id, or unregistered redirect_uri")
            }
            self.client = client
            self.redirect = redirect
            issuer = base
            state = form["state"]
            challenge = form["code_challenge"] ?? ""
            scopes = form["scope"] ?? ""
            launch = form["launch"]
            nonce = form["nonce"]
        } catch {
            throw NodeError(
                .badRequest, "the application sent an invalid request: \(error.message)",
                hint: "contact the application's developer")
        }
        do throws(OAuthError) {
            try ApplicationRequest.check(try OAuthForm(query), base: base)
        } catch { throw sentBack(error) }
    }

    /// Whether an application that is known asks as it should.
    private static func check(_ form: OAuthForm, base: String) throws(OAuthError) {
        let type = try form.require("response_type")
        guard type == "code" else {
            throw OAuthError(.unsupportedResponseType, "response_type must be code")
        }
        _ = try form.require("code_challenge")
        guard form["code_challenge_method"] == "S256" else {
            throw OAuthError(.invalidRequest, "code_challenge_method must be S256")
        }
        let audience = try form.require("aud")
        guard audience == "\(base)/fhir" || audience == "\(base)/fhir/" else {
            throw OAuthError(.invalidRequest, "aud must be \(base)/fhir")
        }
        guard form["scope"] != nil else { throw OAuthError(.invalidScope, "scope is missing") }
    }

    /// Whether it wants to be opened with one patient.
    var wantsPatient: Bool {
        scopes.split(separator: " ").contains { $0 == "launch/patient" || $0.hasPrefix("patient/") }
    }

    /// Whose address that is, for people.
    var destination: String {
        let parts = redirect.split(separator: "/", maxSplits: 3, omittingEmptySubsequences: false)
        return parts.count > 2 && !parts[2].isEmpty ? String(parts[2]) : client.name
    }

    /// The address with an answer to the application (RFC 9207).
    func location(_ name: String, _ value: String) -> String {
        var text = redirect + (redirect.contains("?") ? "&" : "?")
        text += "\(name)=\(SearchLinks.encoded(value))&iss=\(SearchLinks.encoded(issuer))"
        if let state { text += "&state=\(SearchLinks.encoded(state))" }
        return text
    }

    /// Tells the application what is wrong with its question.
    func sentBack(_ error: OAuthError) -> SentBack {
        let words = SearchLinks.encoded(error.message)
        return SentBack(
            location: "\(location("error", error.code.rawValue))&error_description=\(words)")
    }
}

/// A person goes back to an application that is known, for it asked wrongly (RFC 6749 section
/// 4.1.2.1).
struct SentBack: Error {
    let location: String
}
