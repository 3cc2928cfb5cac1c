import AccessPolicy
import Contracts
import Devices
import FHIR
import FHIRAPI
import FeatureKit
import Identity
import LedgerCore
@testable import NodeTestSupport
import RecordStore
import Testing

/// An enrolled device with its key.
struct TestDevice {
    let key: WalletKey
    let clinician: TestPerson

    var id: String { DeviceKey.deviceID(key.publicKey) }
    var path: String { "/api/v1/devices/\(id)" }

    init(
        _ patient: String, by clinician: TestPerson, _ policy: String, scheme: KeyScheme = .ed25519
    )
        async throws
    {
        key = WalletKey.generate(scheme)
        self.clinician = clinician
        let body = JSONObject([
            "name": TestPerson.markup, "patient": patient,
            "public_key": DeviceKey.pem(publicHalfOf: key),
            "policy": try JSONDocument(parsing: Array(policy.utf8)).root,
        ])
        let reply = try await clinician.send("POST", "/api/v1/devices", body: body.bytes)
        try #require(reply.status == 201, "\(reply.text)")
    }

    func signed(_ pack: String) throws -> [UInt8] {
        try SignedPack.sign(Array(pack.utf8), with: key, atMs: clinician.member.clock.now())
    }

    /// The route ignores the person's credentials.
    func post(_ message: [UInt8]) async throws -> TestReply {
        try await clinician.send(
            "POST", path + "/readings", body: message, type: "application/jose")
    }

    /// Stored, summarised, dropped, repeated and alarms.
    func counts(_ message: [UInt8]) async throws -> [Int] {
        let reply = try await post(message)
        try #require(reply.status == 200, "\(reply.text)")
        let json = try reply.json
        return ["stored", "summarised", "dropped", "repeated", "alarms"]
            .compactMap { json[$0]?.integer }
    }

    func send(_ pack: String) async throws -> [Int] { try await counts(try signed(pack)) }

    /// The patient hides it from the clinician, in whose name a summary would be updated.
    func hideFirstObservation() async throws {
        let id = try #require(try await observations().first?.at("id"))
        let node = clinician.member.node
        let found = try #require(try node.records.index.found(type: "Observation", fhirID: id))
        var provision = AccessRule.Provision(.people([clinician.id]))
        provision.records = [found.row.record]
        let source = Digest.sha256([1])
        try node.access.rules.put(
            [AccessRule(.objection, source: source, provision)], from: source,
            about: try #require(found.data.subject))
    }

    func observations(_ query: String = "") async throws -> [JSONView] {
        try await clinician.find("Observation?device=Device/\(id)&_sort=date\(query)")
    }
}

extension TestPerson {
    /// The texts of the open alerts that concern them.
    func alerts() async throws -> [String] {
        try await get("/api/v1/device-alerts").json.items("alerts").compactMap { $0.at("text") }
    }
}
