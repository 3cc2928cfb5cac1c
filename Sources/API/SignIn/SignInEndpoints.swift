import NodeSupport
package import HTTPKit
import HTTPTypes
import Hummingbird
import LedgerCore

/// Console sessions, OAuth and SMART App Launch.
package enum SignInEndpoints: EndpointProvider {
    package static let endpoints: [Endpoint] = [
        // Applications prove who they are in the request itself.
        Endpoint(
            .get, "/.well-known/smart-configuration", name: "smartConfiguration", permission: .open,
            traits: [.anyOrigin], documentation: .smartConfiguration
        ) { try $0.smartConfiguration($1) },
        Endpoint(
            .get, "/fhir/.well-known/smart-configuration", name: "fhirSmartConfiguration",
            permission: .open, traits: [.anyOrigin], documentation: .fhirSmartConfiguration
        ) { try $0.smartConfiguration($1) },
        Endpoint(
            .get, "/.well-known/openid-configuration", name: "openIDConfiguration",
            permission: .open, traits: [.anyOrigin], documentation: .openIDConfiguration
        ) { try $0.smartConfiguration($1) },
        Endpoint(
            .get, "/oauth/keys", name: "signingKeys", permission: .open, traits: [.anyOrigin],
            documentation: .signingKeys
        ) { try $0.signingKeys($1) },
        Endpoint(
            .get, "/oauth/authorize", name: "authorize", permission: .open, traits: [.page],
            documentation: .authorize
        ) { try await $0.answerQuestion($1) },
        // The form comes from the application's origin. It reads no cookie and changes nothing.
        Endpoint(
            .post, "/oauth/authorize", name: "authorizeForm", permission: .open, traits: [.page],
            documentation: .authorizeForm
        ) { try await $0.authorizeForm($1) },
        // The approval page.
        Endpoint(
            .get, "/oauth/request", name: "applicationRequest", permission: .everyone,
            traits: [.page], documentation: .applicationRequest
        ) { try await $0.answerQuestion($1) },
        Endpoint(
            .post, "/oauth/request", name: "answerApplication", permission: .everyone,
            documentation: .answerApplication
        ) { try await $0.answerQuestion($1) },
        Endpoint(
            .post, "/oauth/token", name: "applicationToken", permission: .open,
            traits: [.applicationOrigins], documentation: .applicationToken
        ) { try await $0.formAnswer($1, $0.issue) },
        Endpoint(
            .post, "/oauth/introspect", name: "introspect", permission: .open,
            traits: [.applicationOrigins], documentation: .introspect
        ) { try await $0.formAnswer($1, $0.introspect) },
        Endpoint(
            .post, "/oauth/revoke", name: "revoke", permission: .open,
            traits: [.applicationOrigins], documentation: .revoke
        ) { try await $0.formAnswer($1, $0.revoke) },
        Endpoint(
            .post, "/console/session", name: "openSession", permission: .open,
            documentation: .openSession
        ) { try await $0.openSession($1) },
        Endpoint(
            .delete, "/console/session", name: "closeSession", permission: .everyone,
            documentation: .closeSession
        ) { try $0.closeSession($1) },
        // The secret of a log-in link is a credential by itself, and so is a passkey's answer.
        Endpoint(
            .get, "/console/challenge", name: "logInChallenge", permission: .open,
            documentation: .logInChallenge
        ) { try $0.logInChallenge($1) },
        Endpoint(
            .post, "/console/passkey", name: "logInByPasskey", permission: .open,
            documentation: .logInByPasskey
        ) { try await $0.logInByPasskey($1) },
        Endpoint(
            .post, "/console/links", name: "makeLink", permission: .everyoneByOwnKey,
            documentation: .makeLink
        ) { try await $0.makeLink($1) },
        // Open, because the identity provider authenticates the user.
        Endpoint(
            .get, "/console/account", name: "leaveToSignIn", permission: .open, traits: [.page],
            documentation: .leaveToSignIn
        ) { try await $0.answerQuestion($1) },
        Endpoint(
            .get, "/console/account/back", name: "returnFromSignIn", permission: .open,
            traits: [.page], documentation: .returnFromSignIn
        ) { try await $0.returnFromSignIn($1) },
        Endpoint(
            .get, "/api/v1/people/{id}/applications", name: "applications",
            permission: .rolesOrOneself([.administrator]), documentation: .applications
        ) { try $0.lastingApplications($1) },
        Endpoint(
            .delete, "/api/v1/people/{id}/applications/{grant}", name: "endApplication",
            permission: .rolesOrOneself([.administrator]), documentation: .endApplication
        ) { try $0.endApplication($1) },
    ]

    package static let schemas = [APISchema.component(LogInLink.self)]
}
