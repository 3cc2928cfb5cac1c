/// Why an application gets no token or code, as RFC 6749 sections 4.1.2.1 and 5.2 and RFC 9449
/// section 5 name it. It never carries a secret.
package struct OAuthError: Error, Hashable, Sendable {
    /// What kind of failure it is.
    package enum Code: String, Sendable, CaseIterable {
        case invalidRequest = "invalid_request"
        case invalidClient = "invalid_client"
        case invalidGrant = "invalid_grant"
        case invalidScope = "invalid_scope"
        case invalidProof = "invalid_dpop_proof"
        case unauthorizedClient = "unauthorized_client"
        case unsupportedGrantType = "unsupported_grant_type"
        case unsupportedResponseType = "unsupported_response_type"
        /// For `prompt=none` (OpenID Connect Core section 3.1.2.6).
        case interactionRequired = "interaction_required"
        /// At capacity; nothing is evicted to make room.
        case busy = "temporarily_unavailable"
    }

    package let code: Code
    /// For whoever writes the application.
    package let message: String

    package init(_ code: Code, _ message: String) {
        self.code = code
        self.message = message
    }
}
