import Contracts
import LedgerCore
import StandardContracts
import Testing

/// Version 4 of records, on a ledger that was founded with version 3.
@Suite struct NodeRecordsTests {
    @Test func aNodeWritesAndErasesItsOwnRecordsAlone() throws {
        let stage = try Stage(
            contracts: ContractRegistry.standard.versions.map {
                $0.contract == "records" ? VersionCommands.version("records", 3, oldest: 1) : $0
            })
        func write(_ record: Identifier, after previous: UInt32 = 0) throws -> RefusalReason? {
            var attachment = Attachment()
            attachment.writes = [.init(locator: stage.draw(), paddedSizeBytes: 4096)]
            let command = RecordsCommand.bytes([stage.write(record, after: previous)])
            return try stage.submit(
                stage.transaction(
                    stage.intent(stage.home.node, "records", command),
                    stamps: [(.author, stage.home.nodeKey)], attachment: attachment))
        }
        func erase(_ records: Identifier..., reason: String = "done") throws -> RefusalReason? {
            try stage.submit(
                stage.report(ErasureCommands.request(records.sorted(), reason: reason)))
        }
        func doctorWrites(_ record: Identifier, after previous: UInt32) throws -> RefusalReason? {
            try stage.submit(
                stage.records([stage.write(record, after: previous)], by: stage.home.doctor))
        }
        let own = NodeRecords.id(from: stage.draw())
        let clinical = try stage.written()[0]
        #expect(try write(own) == .unknownAuthor)
        #expect(try doctorWrites(own, after: 0) == nil)
        #expect(try erase(own) == .policyNotMet)

        let height = stage.next + 1
        let version = VersionCommands.version("records", 4)
        try stage.accept(stage.versions(VersionCommands.activate([version], at: height)))
        try stage.wait(for: height)
        #expect(try write(own, after: 1) == nil)
        #expect(try doctorWrites(own, after: 2) == .policyNotMet)
        #expect(try write(clinical, after: 1) == .policyNotMet)
        #expect(try erase(own, clinical) == .policyNotMet)
        #expect(try erase(own, reason: "") == .policyNotMet)

        try stage.appointOfficer()
        let hold = try stage.acceptedID(
            stage.erasure(ErasureCommands.hold([own]), by: stage.home.nurse))
        #expect(try erase(own) == .legalHold)
        try stage.accept(stage.erasure(ErasureCommands.lift(hold), by: stage.home.nurse))
        #expect(try erase(own) == nil)
        #expect(try write(own, after: 2) == .recordErased)
    }
}
