import Consent
import Contracts
import FHIR
import LedgerCore
import NodeSupport
@testable import NodeTestSupport
import Testing

/// What a FHIR Consent says of who signed it, where and when.
@Suite("Statements of FHIR Consents", .features)
struct ConsentStatementTests {
    private static func read(_ statements: String) throws -> ConsentDraft {
        try ConsentDocument.read(
            JSONDocument(
                parsing: #"{"resourceType": "Consent", "patient": {"reference": "Patient/41"}, "#
                    + #"\#(statements), "provision": {"type": "permit"}}"#
            ).root
        ).draft
    }

    @Test func statedElementsRoundTripUnlessTheSignatureOverridesThem() throws {
        let draft = try Self.read(
            #"""
            "dateTime": "2026-03-02", "performer": [{"reference": "RelatedPerson/7"}],
            "organization": [{"reference": "Organization/ward"}],
            "sourceReference": {"reference": "DocumentReference/signed"},
            "policy": [{"uri": "https://clinic.example/privacy"}]
            """#)
        let unstamped = ConsentDocument.json(draft, subject: "Patient/41")
        #expect(try ConsentDocument.read(JSONDocument(parsing: unstamped).root).draft == draft)

        var basis = WireBasisState()
        basis.custodian = [UInt8](repeating: 1, count: 16).field
        let before: UInt64 = 1_767_225_600_000
        let after: UInt64 = 1_775_001_600_000
        for (capacity, sinceMs, time, performer) in [
            (.witnessed, after, "2026-03-02", "RelatedPerson/7"),
            (.patient, before, "2026-01-01T00:00:00.000Z", "Patient/41"),
        ] as [(Capacity, UInt64, String, String)] {
            basis.opened.capacity = capacity.rawValue
            basis.sinceMs = sinceMs
            let json = ConsentDocument.json(
                draft, subject: "Patient/41", stamped: (Digest.sha256([1]), basis))
            #expect(ResourceValidator().validate(bytes: json, expectedType: "Consent") == [])
            let consent = try JSONDocument(parsing: json).root
            #expect(consent["dateTime"]?.string == time)
            let performers = consent["performer"]?.elements.map { $0["reference"]?.string }
            #expect(performers == [performer])
            #expect(consent["sourceReference"]?["reference"]?.string == "DocumentReference/signed")
            for name in ["organization", "policy"] {
                #expect(consent[name]?.elements.map { $0 }.count == 2, "\(name)")
            }
        }
    }

    /// They are given back as they came, and go to other members.
    @Test func invalidOrOversizedElementsAreRefused() {
        let long = String(repeating: "x", count: 4_096)
        for statement in [
            #""dateTime": "soon""#, #""performer": [{"x": 1}]"#, #""policy": []"#,
            #""organization": [{"display": "\#(long)"}]"#,
        ] {
            #expect(throws: NodeError.self) { try Self.read(statement) }
        }
    }
}
