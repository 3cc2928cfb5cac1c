import Contracts
import LedgerCore
import StandardContracts
import Testing

struct SettingsTests {
    @Test func onlyASoleMembersAdministratorCanRenameIt() throws {
        let stage = try Stage()
        let home = stage.home
        func rename(_ text: String, by person: Person) throws -> RefusalReason? {
            let command = try #require(MemberName(text)).bytes
            let intent = stage.intent(person.id, "settings", command)
            return try stage.submit(stage.transaction(intent, stamps: [(.author, person.key)]))
        }
        #expect(try rename("Clínica = true", by: home.administrator) == nil)
        #expect(try rename("Other", by: home.doctor) == .policyNotMet)
        _ = try stage.guest()
        #expect(try rename("Other", by: home.administrator) == .policyNotMet)
        let member = try stage.ledger.state(.member(home.member), as: WireMemberState.self)
        #expect(member?.description_p.name == "Clínica = true")
        for text in ["", "a\nb", String(repeating: "é", count: 101)] {
            #expect(MemberName(text) == nil)
        }
    }

    @Test func onlyNewNetworksBeginWithLeastPrivilege() throws {
        let all = ContractRegistry.standard.versions
        for (contracts, isOn) in [(all, true), (all.filter { $0.contract != "settings" }, false)] {
            let stage = try Stage(contracts: contracts)
            let found = try StateOverlay(emptyWith: .standard).hasLeastPrivilege(
                stage.home.member, in: stage.ledger.genesis)
            #expect(found == isOn)
        }
    }
}
