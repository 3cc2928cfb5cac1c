import FHIR
import HTTPKit
import Hummingbird
import Identity

/// The discovery documents (SMART App Launch 2.2, conformance; OpenID Connect Discovery 1.0).
extension SignInHandler {
    func smartConfiguration() throws -> Response {
        try call.body.requireNone()
        let base = try handlers.publicBase(call)
        var document = JSONObject([
            "issuer": base, "authorization_endpoint": "\(base)/oauth/authorize",
            "token_endpoint": "\(base)/oauth/token",
            "introspection_endpoint": "\(base)/oauth/introspect",
            "revocation_endpoint": "\(base)/oauth/revoke", "jwks_uri": "\(base)/oauth/keys",
            "authorization_response_iss_parameter_supported": true,
        ])
        for (name, values) in Self.smartLists { document.add(name, values) }
        return Response.json(document.bytes, isFHIR: false)
    }

    /// GET /oauth/keys: the JWK Set that verifies ID tokens.
    func signingKeys() throws -> Response {
        try call.body.requireNone()
        return Response.json(try handlers.authenticator.idTokens.keys(), isFHIR: false)
    }

    /// GET /oauth/style: the console's look, for `smart_style_url`.
    func style() throws -> Response {
        try call.body.requireNone()
        let style = JSONObject([
            "color_background": "#fbfaf7", "color_text": "#1c2024", "color_error": "#a3211d",
            "color_highlight": "#0b6e6e", "color_success": "#0b6e6e",
            "dim_font_size": "16px", "font_family_body": "system-ui, sans-serif",
            "font_family_heading": "Palatino, Georgia, serif",
        ])
        return Response.json(style.bytes, isFHIR: false)
    }

    private static let smartLists = [
        ("grant_types_supported", ["authorization_code", "refresh_token", "client_credentials"]),
        ("response_types_supported", ["code"]),
        ("code_challenge_methods_supported", ["S256"]),
        (
            "token_endpoint_auth_methods_supported",
            ["private_key_jwt", "client_secret_basic", "client_secret_post", "none"]
        ),
        ("token_endpoint_auth_signing_alg_values_supported", ["ES384", "RS384"]),
        ("dpop_signing_alg_values_supported", ["ES256"]),
        ("id_token_signing_alg_values_supported", ["RS256"]),
        ("subject_types_supported", ["public"]),
        (
            "scopes_supported",
            [
                "openid", "fhirUser", "launch", "launch/patient", "launch/encounter",
                "online_access",
                "offline_access", "patient/*.rs", "patient/*.cruds", "user/*.rs", "user/*.cruds",
                "system/*.rs", "system/*.cruds",
            ]
        ),
        (
            "capabilities",
            [
                "launch-ehr", "launch-standalone", "client-public",
                "client-confidential-asymmetric", "context-ehr-patient",
                "context-standalone-patient", "permission-patient", "permission-user",
                "permission-online", "permission-offline", "permission-v1", "permission-v2",
                "sso-openid-connect", "authorize-post", "client-confidential-symmetric",
                "context-ehr-encounter", "context-standalone-encounter", "context-banner",
                "context-style",
            ]
        ),
    ]
}
