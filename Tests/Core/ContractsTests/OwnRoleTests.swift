import Contracts
import LedgerCore
import Testing

@Suite struct OwnRoleTests {
    /// The majority adds a role and retires it. Then nobody gets it any more, and who holds it goes
    /// on writing records until it is taken.
    @Test func retiredRoleStaysWithItsHolders() throws {
        let stage = try Stage()
        let home = stage.home
        let guest = try stage.guest()
        let chief = home.administrator
        let auditor = try stage.enrol("auditor", 900)
        func role(_ name: String, _ like: String = "", version: UInt32 = 4) throws
            -> RefusalReason?
        {
            var command = WireMembersCommand()
            command.role.name = name
            command.role.like = like
            let alone = try stage.submit(stage.act(.members, command, by: chief, version: version))
            let reason: RefusalReason = version < 4 ? .malformed : .policyNotMet
            #expect(alone == reason)
            return try stage.submit(
                stage.act(.members, command, by: chief, guest.administrator, version: version))
        }
        func grant(to person: Person) throws -> RefusalReason? {
            try stage.submit(
                stage.people(PeopleCommands.grant("midwife", to: person.id), by: chief))
        }
        func write() throws -> RefusalReason? {
            try stage.submit(stage.records([stage.write(stage.draw())], by: auditor))
        }
        #expect(try role("midwife", "nurse", version: 3) == .malformed)
        #expect(try grant(to: auditor) == .unknownRole)
        #expect(try role("midwife", "nurse") == nil)
        #expect(try role("midwife", "nurse") == .alreadyExists)
        #expect(try write() == .policyNotMet)
        #expect(try grant(to: auditor) == nil)
        #expect(try write() == nil)

        #expect(try role("midwife") == nil)
        #expect(try role("midwife") == .unknownRole)
        #expect(try grant(to: home.doctor) == .unknownRole)
        #expect(try write() == nil)
        let parameters = try stage.ledger.state(.parameters, as: WireParameters.self)
        #expect(parameters?.knows("midwife") == true && parameters?.knows("wizard") == false)
        // It comes back as it was.
        #expect(try role("midwife", "pharmacist") == .alreadyExists)
        #expect(try role("midwife", "nurse") == nil)
        #expect(try grant(to: home.doctor) == nil)

        #expect(try role("nurse") == .unknownRole)
        for (name, like) in [("nurse", "nurse"), ("boss", "administrator"), ("A b", "nurse")] {
            #expect(try role(name, like) == .malformed, "\(name)")
        }
    }
}
