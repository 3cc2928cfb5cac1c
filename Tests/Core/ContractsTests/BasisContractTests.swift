import Contracts
import LedgerCore
import ReleasesContract
import StandardContracts
import Testing

@Suite("The contract basis") struct BasisContractTests {
    /// A consent towards another member is a share under the same id, and ends with it.
    @Test func aConsentIsAShareForAsLongAsThePatientWants() throws {
        let stage = try Stage()
        let guest = try stage.guest()
        let patient = try stage.enrol("patient", 110)
        let fromMs = stage.ledger.tip.timeMs + 60_000
        let id = try stage.acceptedID(
            stage.act(
                .basis,
                BasisCommands.open("consent", as: "patient", to: guest.member) {
                    $0.fromMs = fromMs
                }, by: patient))
        let basis = try #require(try stage.basis(id))
        #expect(Identifier(basis.custodian) == stage.home.member)
        #expect(Identifier(basis.opener) == patient.id)
        let share = try #require(try stage.share(id))
        #expect(Identifier(share.grantee) == guest.member && share.purpose == "treat")
        #expect(share.sinceMs == fromMs && share.terms == basis.opened.terms)
        #expect(try stage.holders() == [guest.member])

        // Staff who may end shares cannot take back what the patient said.
        #expect(
            try stage.submit(stage.sharing(ShareCommands.end(id), by: stage.home.doctor))
                == .basisHolds)
        try stage.accept(stage.act(.basis, BasisCommands.end(id), by: patient))
        let ended = try #require(try stage.basis(id))
        #expect(ended.isOver(atMs: 0) && Identifier(ended.endedBy) == patient.id)
        #expect(try #require(try stage.share(id)).isOver(atMs: 0))
        // The copies are asked about as after any share.
        let purge = try stage.purge(ShareCommands.purge(id), by: guest)
        #expect(try stage.submit([purge], by: guest) == [nil])
        #expect(try stage.holders() == [])
        #expect(
            try stage.ledger.rebuiltRoot()
                == StateTree.root(read: { stage.ledger.pages[$0] }).hash)
    }

    /// By either contract: the basis is over as well.
    @Test(arguments: [true, false]) func theGranteeGivesAConsentBack(asShare: Bool) throws {
        let stage = try Stage()
        let guest = try stage.guest()
        let patient = try stage.enrol("patient", 110)
        let id = try stage.acceptedID(
            stage.act(
                .basis, BasisCommands.open("consent", as: "patient", to: guest.member), by: patient)
        )
        let end =
            asShare
            ? try stage.sharing(ShareCommands.end(id), by: guest.doctor)
            : try stage.act(.basis, BasisCommands.end(id), by: guest.doctor)
        #expect(try stage.submit([end], by: guest) == [nil])
        #expect(try #require(try stage.basis(id)).isOver(atMs: 0))
        #expect(try #require(try stage.share(id)).isOver(atMs: 0))
        #expect(
            try stage.submit(stage.act(.basis, BasisCommands.end(id), by: patient)) == .basisOver)
    }

    /// What a patient forbids another member is between them and the custodian.
    @Test func anObjectionSharesNothingAndIsNotTheGranteesToEnd() throws {
        let stage = try Stage()
        let guest = try stage.guest()
        let patient = try stage.enrol("patient", 110)
        let id = try stage.acceptedID(
            stage.act(
                .basis,
                BasisCommands.open("objection", as: "patient", to: guest.member, isShared: false),
                by: patient))
        #expect(try stage.share(id) == nil)
        #expect(try stage.holders() == [])
        let end = try stage.act(.basis, BasisCommands.end(id), by: guest.doctor)
        #expect(try stage.submit([end], by: guest) == [.notCustodian])
    }

    /// Only people who act in a capacity can open and end its kinds of legal basis.
    @Test func eachCapacityRequiresItsOwnSigners() throws {
        let stage = try Stage()
        let home = stage.home
        let member = stage.home.member
        let patient = try stage.enrol("patient", 110)
        let guardian = try stage.enrol("guardian", 111)
        let officer = try stage.enrol("privacy-officer", 112)
        func open(_ kind: String, _ capacity: String) -> WireBasisCommand {
            BasisCommands.open(kind, as: capacity, to: member, isShared: false) {
                if kind == "duty" { $0.statute = "ifsg-7" }
            }
        }
        let everybody: [[Person]] = [
            [patient], [guardian], [officer], [home.doctor], [home.nurse], [home.administrator],
            [home.doctor, home.nurse], [home.nurse, patient],
            // Nobody is their own witness.
            [home.doctor, home.doctor],
        ]
        // Places in `everybody` of those who may.
        let may: [(kind: String, capacity: String, who: Set<Int>, ends: Set<Int>)] = [
            ("consent", "patient", [0], [0, 1, 6]), ("objection", "guardian", [1], [0, 1, 6]),
            ("consent", "witnessed", [6], [0, 1, 6]),
            ("order", "staff", [2, 3, 6, 8], [2, 3, 6, 8]),
            ("relationship", "node", [], [2, 3, 6, 8]), ("duty", "officer", [2], [2]),
        ]
        func act(_ command: WireBasisCommand, _ people: [Person]) throws -> UnverifiedTransaction {
            people.count == 1
                ? try stage.act(.basis, command, by: people[0])
                : try stage.act(.basis, command, by: people[0], people[1])
        }
        for row in may {
            let command = open(row.kind, row.capacity)
            for (place, people) in everybody.enumerated() {
                let opening = try act(command, people)
                #expect(
                    try stage.submit(opening) == (row.who.contains(place) ? nil : .policyNotMet),
                    "\(row.kind) as \(row.capacity) by \(place)")
                let byNode = row.capacity == "node"
                guard byNode || row.who.contains(place) else { continue }
                let id =
                    byNode
                    ? try stage.acceptedID(stage.act(.basis, command, byNodeOf: home)) : opening.id
                for (place, people) in everybody.enumerated() where !row.ends.contains(place) {
                    #expect(
                        try stage.submit(act(BasisCommands.end(id), people)) == .policyNotMet,
                        "end of \(row.kind) by \(place)")
                }
                let last = try #require(row.ends.sorted().last)
                try stage.accept(act(BasisCommands.end(id), everybody[last]))
            }
        }
        // A node ends what follows from records.
        let id = try stage.acceptedID(stage.act(.basis, open("order", "staff"), by: home.doctor))
        try stage.accept(stage.act(.basis, BasisCommands.end(id), byNodeOf: home))
    }

    /// The node knows when a guardianship ends.
    @Test func nodeCanEndAGuardiansConsentButNotAPatients() throws {
        let stage = try Stage()
        for (role, number, refusal) in [
            ("guardian", 110, nil), ("patient", 111, .policyNotMet),
        ] as [(String, UInt64, RefusalReason?)] {
            let person = try stage.enrol(role, number)
            let consent = BasisCommands.open(
                "consent", as: role, to: stage.home.member, isShared: false)
            let id = try stage.acceptedID(stage.act(.basis, consent, by: person))
            let end = try stage.act(.basis, BasisCommands.end(id), byNodeOf: stage.home)
            #expect(try stage.submit(end) == refusal)
        }
    }

    @Test func privacyOfficerSetsTheMembersAccessPolicy() throws {
        let stage = try Stage()
        try stage.appointOfficer()
        for days in [7, 14] as [UInt32] {
            try stage.accept(
                stage.act(
                    .basis, BasisCommands.policy { $0.relationshipDays = days },
                    by: stage.home.nurse))
        }
        let policy = try stage.ledger.state(
            .accessPolicy(of: stage.home.member), as: WireAccessPolicy.self)
        #expect(policy?.relationshipDays == 14)
    }

    /// What others' proofs carry does not grow with them, and ledgers of earlier versions refuse
    /// them until they are activated.
    @Test(arguments: [Contracts.Name.basis, .emergency, .access, .release])
    func theContractsBeginByActivation(_ name: Contracts.Name) throws {
        #expect(!name.isMembership)
        let stage = try Stage(
            contracts: ContractRegistry.standard.versions.filter { $0.contract != name.rawValue })
        let command = WireBasisCommand()
        #expect(
            try stage.submit(stage.act(name, command, by: stage.home.doctor)) == .unknownContract)
        #expect(
            try stage.submit(stage.versions(VersionCommands.pause(name.rawValue)))
                == .unknownSubject)
        let height = stage.next + 1
        try stage.accept(
            stage.versions(
                VersionCommands.activate([VersionCommands.version(name.rawValue, 1)], at: height)))
        try stage.wait(for: height)
        #expect(try stage.submit(stage.act(name, command, by: stage.home.doctor)) == .malformed)
    }
}
