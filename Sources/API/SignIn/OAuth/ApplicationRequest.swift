import FHIRAPI
import Identity
import NodeSupport

/// An application's authorization request (RFC 6749 section 4.1.1, SMART App Launch 2.2).
struct ApplicationRequest {
    let client: OAuthClient
    /// The redirect URI, which is registered for this client.
    let redirect: String
    /// The node's own address: an application that asks several servers sees whose answer it got.
    private let issuer: String
    private let state: String?
    let challenge: String
    let scopes: String
    /// The OpenID Connect nonce, echoed in the ID token.
    let nonce: String?
    /// A handle of `LaunchTable`, or the FHIR id of a patient whom the user has chosen.
    let launch: String?

    /// Reads a query.
    ///
    /// - Parameter base: this node's public URL.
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

    /// Validates the remaining parameters of a registered client's request.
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
        guard form["prompt"]?.split(separator: " ").contains("none") != true else {
            throw OAuthError(.interactionRequired, "the user must approve each request")
        }
    }

    /// Whether it wants to be opened with one patient.
    var wantsPatient: Bool {
        scopes.split(separator: " ").contains { $0 == "launch/patient" || $0.hasPrefix("patient/") }
    }

    /// The redirect URI's host, or else the client's name, to show to the user.
    var destination: String {
        let parts = redirect.split(separator: "/", maxSplits: 3, omittingEmptySubsequences: false)
        return parts.count > 2 && !parts[2].isEmpty ? String(parts[2]) : client.name
    }

    /// The redirect URI with a response parameter, the issuer (RFC 9207) and the state.
    func location(_ name: String, _ value: String) -> String {
        var text = redirect + (redirect.contains("?") ? "&" : "?")
        text += "\(name)=\(SearchLinks.encoded(value))&iss=\(SearchLinks.encoded(issuer))"
        if let state { text += "&state=\(SearchLinks.encoded(state))" }
        return text
    }

    /// The error redirect back to the application.
    func sentBack(_ error: OAuthError) -> SentBack {
        let words = SearchLinks.encoded(error.message)
        return SentBack(
            location: "\(location("error", error.code.rawValue))&error_description=\(words)")
    }
}

/// An error that redirects the user back to a registered client (RFC 6749 section 4.1.2.1).
struct SentBack: Error {
    let location: String
}
