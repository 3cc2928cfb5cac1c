import Contracts
import LedgerCore
import StandardContracts
import Testing

struct SettingsTests {
    @Test func onlyNewNetworksBeginWithLeastPrivilege() throws {
        let all = ContractRegistry.standard.versions
        for (contracts, isOn) in [(all, true), (all.filter { $0.contract != "settings" }, false)] {
            let stage = try Stage(contracts: contracts)
            let found = try StateOverlay.empty.hasLeastPrivilege(
                stage.home.member, in: stage.ledger.genesis)
            #expect(found == isOn)
        }
    }
}
