import AccessAudit
import AccessPolicy
import Contracts
import FHIRSearch
import FeatureKit
import Identity
import LedgerCore
import NodeSupport
@testable import NodeTestSupport
import RecordStore
import Testing
import struct LedgerCore.Digest

/// What patients, their guardians and their applications see.
extension SightTests {
    /// A guardian is a RelatedPerson of the patient, by the law and for as long as it says.
    @Test func patientsGuardiansAndApplicationsSeeTheirPart() async throws {
        try await ErasureStage.with { stage in
            let person = stage.node.caller.person
            let identifier =
                #","identifier":[{"system":"urn:cairn:person","value":"\#(person)"}]"#
            let own = try await stage.create("Patient", identifier)
            let ward = try await stage.patient()
            let grown = try await stage.patient()
            let guardian = #","relationship":[{"coding":[{"code":"GUARD"}]}],"period":"#
            for (patient, more) in [
                (ward.patient, guardian + #"{"start":"2020","end":"2099"}"#),
                (grown.patient, guardian + #"{"end":"2020"}"#),
                (grown.patient, guardian + #"{"end":"2099"},"active":false"#),
                (grown.patient, guardian + #"{"start":"2020"}"#),
                (grown.patient, #","period":{"end":"2099"}"#),
            ] {
                _ = try await stage.create(
                    "RelatedPerson",
                    identifier + #","patient":{"reference":"Patient/\#(patient)"}"# + more)
            }
            func patients(_ roles: Set<Role>) async throws -> [String] {
                try await Viewer(stage.node.node, roles, person: person).search("Patient").found
            }
            #expect(try await patients([.patient]) == ["Patient/\(own)"])
            #expect(try await patients([.guardian]) == ["Patient/\(ward.patient)"])
            #expect(try await patients([.researcher]) == [])
            // What others let them see, they ask for by whose it is: nobody looks through all.
            let source = Digest.sha256([1])
            let rule = AccessRule(.consent, source: source, .init(.people([person])))
            try stage.node.node.access.rules.put(
                [rule], from: source, about: try await stage.subject(grown.patient))
            let relative = Viewer(stage.node.node, [.patient], person: person)
            #expect(try await relative.search("Observation").total == 0)
            let theirs = try await relative.search("Observation", "subject=\(grown.patient)")
            #expect(theirs.total == 2)

            let scope = TokenScope(
                client: "growth-chart",
                grants: [
                    .init(context: "patient", type: "Observation", interactions: .search)
                ], patient: ward.patient)
            let application = Viewer(stage.node.node, [.nurse], scope: scope)
            #expect(
                try await application.search("Observation").found
                    == ward.observations.map { "Observation/\($0)" })
            // It may search, and neither read by id nor find another type.
            for hidden in ["Observation/\(ward.observations[0])", "Patient/\(ward.patient)"] {
                #expect(try await application.refusal(hidden)?.code == .forbidden)
            }
            #expect(application.notes.all.last?.first?.step == .scope)
        }
    }
}
