import Contracts
import CrossBorderContract
import FHIR
import FeatureKit
import Foundation
import LedgerCore
import LedgerRuntime
import NodeSupport
@testable import ChannelTestSupport
@testable import NodeTestSupport
import SupplyChainContract
import TestSupport
import Testing
import Vault

extension Trip {
    /// A request that waits for its lock keeps its pack from the pharmacy's own patients.
    func holding(pack: String) async throws {
        let site = abroad[0]
        try await site.put("Patient", "bo", #","birthDate":"1980-05-17""#)
        try await site.administrator.put(
            "/fhir/MedicationRequest/own",
            json: """
                {"resourceType":"MedicationRequest","id":"own","status":"active","intent":"order",
                "subject":{"reference":"Patient/bo"},
                "medicationCodeableConcept":{"text":"\(Self.medicine)"},
                "dispenseRequest":{"quantity":{"value":30,"unit":"capsules"}}}
                """
        ).has(201)
        let issued = try await site.administrator
            .ask("/api/v1/prescriptions/token", ["prescription": "own"])
        let token = try required(issued.has(200).json.at("token"))
        var command = WireCrossBorderCommand()
        func submit() async throws {
            let done = try await site.node.engine
                .act(CrossBorderContract.name, Wire.encode(command), nowMs: abroad.nowMs)
            try #require(done.refusal == nil)
        }
        command.id = Identifier.random().bytes.field
        command.request.network = home.id.bytes.field
        command.request.partner = home[1].id.bytes.field
        command.request.waitMs = 60_000
        command.request.pack = try PackCode(pack).token.bytes.field
        try await submit()
        try await foreign
            .ask("/api/v1/prescriptions/dispense", ["token": token, "quantity": 1, "pack": pack])
            .has(409, "a cross-border dispense holds")
        command.withdraw = true
        try await submit()
    }
}
