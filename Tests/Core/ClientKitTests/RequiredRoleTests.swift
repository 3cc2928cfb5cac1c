@testable import ClientKit
import Contracts
import LedgerCore
import StandardContracts
import StudiesContract
import Testing

@Suite struct RequiredRoleTests {
    private func roles(_ contract: String, _ command: [UInt8]) -> [String] {
        let hint = RequiredRole.hint(contract: contract, command: command, among: .standard)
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

    @Test func aFeaturesContractExplainsItsOwnRefusals() {
        var study = WireStudyCommand()
        study.vote = WireVoteResearchPolicy()
        #expect(roles("studies", Wire.encode(study)) == ["administrator"])
        study.decide = WireDecideStudy()
        #expect(roles("studies", Wire.encode(study)) == ["administrator", "privacy-officer"])
        #expect(roles("channels", []) == ["administrator"])
        let hint = ContractRegistry.standard.hint(for: RefusalReason("release-expired"))
        #expect(hint == "`cairn release list` shows the release's status")
        #expect(ContractRegistry.standard.hint(for: .malformed) == nil)
    }
}
