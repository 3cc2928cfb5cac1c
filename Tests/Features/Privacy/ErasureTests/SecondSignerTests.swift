import CairnKit
import TestSupport
import Testing

@testable import FeatureKit
@testable import NodeTestSupport

/// Erasure under the default settings.
@Suite(.features) struct SecondSignerTests {
    private static let delayDays = NodeConfiguration(directory: DataDirectory("")).erasureDelayDays

    /// Whatever the ground and the order of the attempts, a record of this week goes only on a
    /// ground that retention does not stop, and with an established colleague or after the delay.
    @Test func nobodyErasesAloneAndAtOnce() async throws {
        let configure = { (node: inout NodeConfiguration) in node.erasureDelayDays = Self.delayDays
        }
        try await TestNetwork.with(["Clinic"], configure: configure) { network in
            let clinic = network[0]
            let officers = [
                try await clinic.enrol(.privacyOfficer), try await clinic.enrol(.privacyOfficer),
            ]
            try await network.pass(days: Int64(Self.delayDays) + 1)
            try await clinic.put("Patient", "ada")
            for await seeded in Soak.cases(usual: 21, long: 210, pinned: 1) {
                var random = seeded.random
                let ground = ErasureGround.allCases[seeded.number % ErasureGround.allCases.count]
                let record = try await clinic.put(
                    "Condition", "c\(seeded.number)", #","subject":{"reference":"Patient/ada"}"#)
                func request(reason: String?) async throws -> Digest {
                    let command = ErasureContractCommand.request(
                        records: [record], ground: ground.rawValue, reason: reason)
                    return try await officers[0].stamp("erasure", command.bytes)
                }
                await #expect(throws: (any Error).self, "\(seeded)") {
                    try await request(reason: "checked")
                }
                let id = try await request(reason: nil)
                let days =
                    [0, Self.delayDays - 1, Self.delayDays + 1].randomElement(using: &random) ?? 0
                let approver = Int.random(in: 0...2, using: &random)
                let newcomer = try await clinic.enrol(.privacyOfficer)
                try await network.pass(days: Int64(days))
                let approval = ErasureContractCommand.decide(id, approved: true, reason: "checked")
                _ = try? await (officers + [newcomer])[approver].stamp("erasure", approval.bytes)

                let isAllowed =
                    !ground.waitsForRetention && ground != .patientAuthored
                    && (approver == 1 || days >= Self.delayDays)
                let isErased = try clinic.node.engine.state.erasure(of: record) != nil
                #expect(isErased == isAllowed, "\(seeded): \(ground), \(days) days, \(approver)")
            }
            try await eraseWithDraft(at: clinic, by: officers)
        }
    }

    /// A draft that the request does not name needs no request of its own, and goes too.
    private func eraseWithDraft(at clinic: TestMember, by officers: [TestPerson]) async throws {
        let records = clinic.node.records
        let patient = try await clinic.put("Patient", "ben")
        let request = ErasureContractCommand.request(
            records: [patient], ground: "unlawful", reason: nil)
        let id = try await officers[0].stamp("erasure", request.bytes)
        let draft = NodeRecords.id(from: .random())
        _ = try await PrivateRecordWriter(records).write(
            draft, after: nil, keys: ["draft"], sources: [patient], data: "text",
            subject: try records.index.subject(of: patient), sensitivity: .none)
        let scope = try await officers[1].get("/api/v1/erasures/scope?subject=ben&ground=unlawful")
        #expect(try scope.json.items("records").map { $0.at("request") } == ["\(id)"])
        let approval = ErasureContractCommand.decide(id, approved: true, reason: "checked")
        _ = try await officers[1].stamp("erasure", approval.bytes)
        _ = try await TestNetwork.value("the patient is erased") { () -> Bool? in
            try records.state.erasure(id)?.standing == .done ? true : nil
        }
        #expect(try records.state.erasure(of: draft) != nil)
    }
}
