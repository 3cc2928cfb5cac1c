@testable import CairnClient
import Contracts
import LedgerCore
import Testing

@Suite struct RequiredRoleTests {
    private func roles(_ contract: String, _ command: [UInt8]) -> [String] {
        let hint = RequiredRole.hint(contract: contract, command: command)
        return ["administrator", "privacy-officer", "practitioner"].filter { hint.contains($0) }
    }

    @Test func aRefusalNamesTheRoleOfItsCommand() {
        let erase = ErasureContractCommand.request(
            records: [], ground: "unlawful", reason: "unlawful")
        #expect(roles("erasure", erase.bytes) == ["privacy-officer"])
        #expect(
            roles("erasure", ErasureContractCommand.lift(.sha256([1]), reason: "over").bytes) == [
                "privacy-officer"
            ])
        #expect(
            roles("erasure", ErasureContractCommand.appeal(.sha256([1]), reason: "again").bytes)
                .isEmpty)
        #expect(roles("settings", LedgerSetting.leastPrivilege(true).bytes) == ["privacy-officer"])
        #expect(roles("settings", LedgerSetting.yearlyResearchBudget(1).bytes) == ["administrator"])
        #expect(roles("sharing", []) == ["privacy-officer", "practitioner"])
        #expect(roles("people", []) == ["administrator"])
    }
}
