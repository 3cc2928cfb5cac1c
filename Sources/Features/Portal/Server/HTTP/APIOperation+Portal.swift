import HTTPKit
import Hummingbird

extension APIOperation {
    private static let member = Parameter(
        name: "member", summary: "The other member's id.", schema: APISchema.id, isRequired: true)

    private static let prepared = APISchema.object([
        ("commands", APISchema.list(APISchema.string)),
        (
            "signer",
            APISchema.object([
                ("member", APISchema.id), ("person", APISchema.id), ("keys", APISchema.string),
                ("passkeys", APISchema.string),
            ])
        ),
    ])

    static var download: APIOperation {
        one(
            "One's whole record from all connected members, as a FHIR Bundle to save.",
            "application/fhir+json", APISchema.named("Resource"), problems: [404, 410, 413],
            form: .page)
    }

    static var portalAccounts: APIOperation {
        let connection = APISchema.object([
            ("id", APISchema.digest), ("member", APISchema.id), ("name", APISchema.string),
        ])
        let patient = APISchema.object([
            ("id", APISchema.string), ("isWard", APISchema.flag),
            ("connections", APISchema.list(connection)),
        ])
        return one(
            "The Patients whom the caller is or is guardian of, with their connected members.",
            json, APISchema.object([("patients", APISchema.list(patient))]))
    }

    static var prepareConnection: APIOperation {
        APIOperation(
            summary: "Has another member prepare the consents that connect its records of a "
                + "patient. The body is a Stamp by the caller's key there on SHA-256 of "
                + "`cairn/v1/portal-connect`, a zero byte, that member's id and the caller's id.",
            query: [member], body: [(Response.protobuf, APISchema.binary)],
            answers: [(201, [(json, prepared)])], problems: [404, 410, 413, 422, 503])
    }

    static var prepareRemoteConsent: APIOperation {
        APIOperation(
            summary: "Has a connected member store the terms of a FHIR Consent for its records.",
            query: [
                Parameter(
                    name: "connection", summary: "The connection's id.", schema: APISchema.digest,
                    isRequired: true)
            ], body: [(json, APISchema.any)], answers: [(201, [(json, prepared)])],
            problems: [404, 410, 413, 422, 503])
    }

    static var relayConsent: APIOperation {
        APIOperation(
            summary: "Relays a SubmitItem of the basis contract, signed with the caller's key at "
                + "another member, to that member.",
            query: [member], body: [(Response.protobuf, APISchema.binary)], answers: [(204, [])],
            problems: [404, 409, 413, 422, 503])
    }
}
