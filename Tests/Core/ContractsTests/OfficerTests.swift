import Contracts
import LedgerCore
import StandardContracts
import Testing

/// Version 3 of records, on a ledger that was founded with version 2.
@Suite struct OfficerTests {
    /// - Parameter isListed: whether the genesis has a role of the supply chain officer's name.
    @Test(arguments: [false, true]) func officersWriteFromTheActivationOn(isListed: Bool) throws {
        let home = try House(1)
        let contracts = ContractRegistry.standard.versions.map {
            $0.contract == "records" ? VersionCommands.version("records", 2, oldest: 1) : $0
        }
        var body = try home.genesis(contracts: contracts).body
        let roles = body.parameters.roles + ["insurer-officer", "supply-chain-officer"]
        body.parameters.roles = (isListed ? roles : roles.dropLast()).sorted()
        let founders = [home.nodeKey, home.administrator.key, home.doctor.key, home.nurse.key]
        let stage = try Stage(home: home, genesis: Genesis(body: body, founders: founders))
        let insurer = try Person(901, roles: ["insurer-officer"])
        let supplier = try Person(902, roles: ["supply-chain-officer"])
        let auditor = try Person(903, roles: ["auditor"])
        func enrol(_ person: Person) throws -> RefusalReason? {
            try stage.submit(
                stage.people(PeopleCommands.enrol(home.description(person)), by: home.administrator)
            )
        }
        func write(_ people: Person...) throws -> [RefusalReason?] {
            try stage.submit(people.map { try stage.records([stage.write(stage.draw())], by: $0) })
        }
        #expect(try [insurer, auditor].map(enrol) == [nil, nil])
        #expect(try enrol(supplier) == (isListed ? nil : .unknownRole))

        let height = stage.next + 4
        let version = VersionCommands.version("records", 3)
        try stage.accept(stage.versions(VersionCommands.activate([version], at: height)))
        #expect(try write(insurer, home.doctor) == [.policyNotMet, nil])
        #expect(try write(home.administrator) == [.policyNotMet])
        if isListed { #expect(try write(supplier) == [.policyNotMet]) }
        try #require(stage.next <= height)

        try stage.wait(for: height)
        if !isListed { #expect(try enrol(supplier) == nil) }
        #expect(try write(insurer, supplier, auditor) == [nil, nil, .policyNotMet])
        #expect(try write(home.administrator) == [nil])
        #expect(
            try stage.ledger.state(.parameters, as: WireParameters.self)?.roles == roles.sorted())

        let officer = try Person(904, roles: ["privacy-officer"])
        #expect(try enrol(officer) == nil && write(officer) == [.policyNotMet])
        let later = stage.next + 4
        let next = VersionCommands.version("records", 4)
        try stage.accept(stage.versions(VersionCommands.activate([next], at: later)))
        try stage.wait(for: later)
        #expect(try write(officer, auditor) == [nil, .policyNotMet])
    }
}
