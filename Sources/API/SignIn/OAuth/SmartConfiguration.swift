import FHIR
import HTTPKit
import Hummingbird
import Identity

/// The discovery documents (SMART App Launch 2.2, conformance; OpenID Connect Discovery 1.0).
extension Handlers {
    func smartConfiguration(_ call: Call) throws -> Response {
        try call.body.requireNone()
        let base = try publicBase(call)
        var writer = JSONWriter(capacityBytes: 2_048)
        writer.beginObject()
        writer.member("issuer", base)
        for (name, path) in [
            ("authorization_endpoint", "authorize"), ("token_endpoint", "token"),
            ("introspection_endpoint", "introspect"), ("revocation_endpoint", "revoke"),
            ("jwks_uri", "keys"),
        ] {
            writer.member(name, "\(base)/oauth/\(path)")
        }
        writer.key("authorization_response_iss_parameter_supported")
        writer.boolean(true)
        for (name, values) in Self.smartLists {
            writer.key(name)
            writer.beginArray()
            for value in values { writer.string(value) }
            writer.endArray()
        }
        writer.endObject()
        return Response.json(writer.bytes, isFHIR: false)
    }

    /// GET /oauth/keys: the JWK Set that verifies ID tokens.
    func signingKeys(_ call: Call) throws -> Response {
        try call.body.requireNone()
        return Response.json(try authenticator.idTokens.keys(), isFHIR: false)
    }

    private static let smartLists = [
        ("grant_types_supported", ["authorization_code", "refresh_token", "client_credentials"]),
        ("response_types_supported", ["code"]),
        ("code_challenge_methods_supported", ["S256"]),
        ("token_endpoint_auth_methods_supported", ["private_key_jwt", "none"]),
        ("token_endpoint_auth_signing_alg_values_supported", ["ES384", "RS384"]),
        ("dpop_signing_alg_values_supported", ["ES256"]),
        ("id_token_signing_alg_values_supported", ["RS256"]),
        ("subject_types_supported", ["public"]),
        (
            "scopes_supported",
            [
                "openid", "fhirUser", "launch", "launch/patient", "online_access",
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
                "sso-openid-connect", "authorize-post",
            ]
        ),
    ]
}
