import AccessPolicy
import ClientKit
import Consent
import Contracts
import FHIR
import FeatureKit
import Foundation
import LedgerCore
import LedgerRuntime
import NodeSupport
import RecordStore
import Testing

@testable import Insurance
@testable import NodeTestSupport

extension InsuranceStage {
    func condition(_ id: String, label: String? = nil) async throws {
        let system = "http://terminology.hl7.org/CodeSystem/v3-ActCode"
        let meta = label.map { #","meta":{"security":[{"system":"\#(system)","code":"\#($0)"}]}"# }
        try await hospital.put(
            "Condition", id,
            #","subject":{"reference":"Patient/41"},"onsetString":"note on \#(id)""#
                + (meta ?? ""))
    }

    func submit(_ code: String, citing condition: String, on day: String = "2025-03-01")
        async throws -> ClaimAnswer
    {
        let cited = #"{"sequence":1,"diagnosisReference":{"reference":"Condition/\#(condition)"}}"#
        return try await submit(
            Self.claim(Self.line(code, "1", on: day), more: #","diagnosis":[\#(cited)]"#))
    }

    /// One of the hospital's records.
    func record(_ type: String, _ id: String) throws -> Identifier {
        try #require(try hospital.node.records.index.current(type: type, fhirID: id)).record
    }

    func insurerHas(_ type: String, _ id: String) throws -> Bool {
        try network[1].node.records.index.current(record: record(type, id)) != nil
    }

    func insurerLoses(_ type: String, _ id: String) async throws {
        try await network.eventually("the insurer destroys its copy") { try !insurerHas(type, id) }
    }

    func shares() throws -> [WireShareState] {
        try hospital.node.engine.state.shares(of: hospital.id).map(\.1)
    }

    /// All resources in the insurer's file, as they are stored.
    func file(_ claim: ClaimAnswer) async throws -> String {
        let store = network[1].node.insurance.store
        let id = try #require(Identifier(hex: claim.id))
        let file: ClaimFile = try #require(try await store.read(store.caseName(id)))
        return ([file.submission.claim] + file.submission.cited)
            .map { String(decoding: $0.content, as: UTF8.self) }.joined()
    }

    /// A consent or an objection towards the first insurer.
    @discardableResult
    func patientSigns(_ draft: ConsentDraft) async throws -> Digest {
        var draft = draft
        var command = WireBasisCommand()
        draft.grantee = network[1].id
        command.open = try await hospital.node.access.consents.prepare(
            draft, of: "41", by: patient.id
        ).command
        return try await patient.stamp("basis", Wire.encode(command))
    }

    /// Waits for events in the patient's access log that name a record and the insurer.
    func auditEvents(atLeast count: Int, naming reference: String) async throws {
        try await network.eventually("\(count) events name \(reference)") {
            try await patient.find("AuditEvent?patient=41&_count=500").count {
                let text = String(decoding: $0.rawBytes, as: UTF8.self)
                return text.contains(reference) && text.contains("Meridian")
            } >= count
        }
    }
}
