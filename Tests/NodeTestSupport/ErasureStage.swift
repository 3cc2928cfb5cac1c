import ClientKit
import Erasure
import FHIR
import FHIRSearch
import FeatureKit
import Foundation
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
import Proofs
import RecordStore
import struct LedgerCore.Digest

/// A node whose administrator is its privacy officer too, and has opened all charts to its staff.
struct ErasureStage: Sendable {
    let node: TestNode
    let authoring: Authoring

    init(
        _ path: String, outside: OutsideTransport? = nil,
        configure: (inout NodeConfiguration) -> Void = { _ in },
        clock: @escaping @Sendable () -> UInt64 = { TestNode.clock() }
    ) async throws {
        node = try await TestNode(path, clock: clock, outside: outside, configure: configure)
        authoring = try Authoring(node)
        let officer = try authoring.people { [authoring] in
            $0.grantRole.person = authoring.wallet.person.bytes.field
            $0.grantRole.role = Role.privacyOfficer.rawValue
        }
        // Granted already where the folder is opened again.
        guard await authoring.submit([officer]) == [nil] else { return }
        try await demand { $0.needsRelationship = false }
    }

    var records: Records { node.node.records }

    static func with(_ body: (ErasureStage) async throws -> Void) async throws {
        let folder = try TestFolder()
        let stage = try await ErasureStage(folder.path + "/data")
        try await body(stage)
        try await stage.node.stop()
        let report = try await DataVerifier(stage.node.directory).run()
        guard report.findings.isEmpty else { throw Unsound(findings: "\(report.findings)") }
    }

    struct Unsound: Error { let findings: String }

    /// Creates a resource; gives its id.
    func create(_ type: String, _ more: String = "") async throws -> String {
        let body = Array(#"{"resourceType":"\#(type)"\#(more)}"#.utf8)
        let made = try await records.create(type: type, body: body, node.request())
        return try required(made.row).fhirID
    }

    /// A patient with two observations, one of them of two versions.
    func patient() async throws -> (patient: String, observations: [String]) {
        let patient = try await create("Patient", #","name":[{"family":"Quetzal"}]"#)
        let about =
            #","status":"final","code":{"text":"x"},"subject":{"reference":"Patient/\#(patient)"}"#
        let observations = [
            try await create("Observation", about), try await create("Observation", about),
        ]
        let again = #"{"resourceType":"Observation","id":"\#(observations[0])"\#(about)}"#
        _ = try await records.update(
            type: "Observation", id: observations[0], body: Array(again.utf8), node.request())
        return (patient, observations)
    }

    /// Gives a command of the contract erasure: its id, and why it was refused, if it was.
    func give(_ act: ErasureContractCommand) async throws -> (id: Digest, refusal: String?) {
        let intent = authoring.intent("erasure", act.bytes).bytes
        let id = Intent.id(of: intent)
        let stamp = try EStamp(
            intent: id, purpose: .author, signingWith: authoring.wallet.defaultKey.signingKey)
        let item = SubmittedItem(
            intentBytes: intent, stamps: [stamp], contents: [], idempotencyKey: nil)
        return (id, await authoring.submit([item])[0])
    }

    /// Erases records and waits for the certificate.
    func erase(
        _ target: ErasureTarget, ground: String = "unlawful"
    ) async throws -> (id: Digest, certificate: [UInt8]) {
        let scope = try await records.erasure.scope(target).map(\.record)
        let given = try await give(.request(records: scope, ground: ground, reason: "checked"))
        guard given.refusal == nil else { throw Refused(reason: given.refusal ?? "") }
        return (given.id, try await node.node.certificates.certificate(given.id))
    }

    struct Refused: Error { let reason: String }

    /// Why a resource cannot be read; `nil` where it can.
    func problem(
        _ type: String, _ id: String, version: String? = nil
    ) async -> NodeError? {
        do {
            if let version {
                _ = try await records.read(type: type, id: id, version: version, for: .rule)
            } else {
                _ = try await records.read(type: type, id: id, for: .rule)
            }
            return nil
        } catch { return error as? NodeError }
    }

    func count(_ type: String, _ query: String) async throws -> Int {
        try await records.search(
            try SearchQuery(type: type, parameters: QueryString.pairs(query))
        ).versions.count
    }
}
