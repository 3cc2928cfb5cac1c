import ChainStore
import Contracts
import FHIR
import FeatureKit
import LedgerCore
import PrescriptionsContract
import RecordStore
import Testing

@testable import LedgerRuntime
@testable import NodeTestSupport
@testable import Prescriptions

@Suite(.features) struct JointCommitTests {
    @Test func aFillAndItsRecordAreAcceptedOrRefusedTogether() async throws {
        try await PrescriptionStage.with([]) { stage in
            let node = stage.net[0].node
            let pharmacist = stage.pharmacists[0]
            let text = try await stage.prescribe("a")

            let accepted = try await pair(at: node) {
                let reply = try await pharmacist.dispense(text, "10")
                #expect(reply.status == 201)
            }
            for one in accepted { #expect(try node.engine.state.store.transaction(one.id) != nil) }

            let refused = try await pair(at: node) {
                let reply = try await pharmacist.dispense(text, "21")
                #expect(reply.status == 409)
            }
            let record = try RecordsCommand.writes(refused[0].intent.command)[0].record
            #expect(try node.engine.state.record(record) == nil)
            #expect(try await pharmacist.find("MedicationDispense").count == 1)

            // A stale write takes a valid fill with it.
            let pharmacy = stage.net[0].pharmacy
            let caller = try pharmacist.caller
            let token = try PrescriptionToken(text: text)
            let fill = token.fill(by: stage.net[0].id, key: "k")
            var command = WirePrescriptionCommand()
            command.fill = try pharmacy.command(
                fill, token, Amount(1_000), [], await pharmacy.redeem(token, as: caller), caller)
            let stale = try await node.records.planUpdate(
                type: "Patient", id: "7",
                body: JSONObject(["resourceType": "Patient", "id": "7"]).bytes,
                WriteRequest(caller: caller, reader: nil))
            try await stage.net[0].put("Patient", "7")
            let refusal = try await node.records.commit(
                [stale], by: caller, with: Wire.encode(command), to: .prescriptions)
            #expect(try refusal == .claimHeld && pharmacy.ledger.fill(fill) == nil)

            // Wherever a submission ends, it is not between the two.
            let pairs = Array(repeating: accepted, count: EngineLimit.submissionTransactions)
                .joined()
            for lead in 0..<4 {
                let queue = Array(repeating: refused[1], count: lead) + pairs
                #expect(EngineLimit.group(queue[...]).last?.id == accepted[1].id)
            }
        }
    }

    /// The records and the command of a step, which must be all that it submits, in one block.
    private func pair(at node: CairnNode, _ step: () async throws -> Void) async throws
        -> [UnverifiedTransaction]
    {
        let before = node.engine.head.tip.height
        try await step()
        let blocks = try stride(from: before + 1, through: node.engine.head.tip.height, by: 1)
            .compactMap { try node.reader.block($0) }
            .map { try node.reader.transactions(of: $0).filter { $0.intent.contract != "access" } }
            .filter { !$0.isEmpty }
        try #require(blocks.map { $0.map(\.intent.contract) } == [["records", "prescriptions"]])
        return blocks[0]
    }
}
