import Contracts
import LedgerCore
import StandardContracts
import TestSupport
import Testing

@Suite struct MemberKindTests {
    private let stage: Stage
    private var houses: [House]

    init() throws {
        stage = try Stage()
        houses = [stage.home]
    }

    private var state: StateOverlay {
        StateOverlay(
            contracts: .standard, base: { [entries = stage.ledger.entries] in entries[$0] },
            members: { [] })
    }

    /// A command that the administrators of the first members sign; by default, of all.
    private func vote(
        _ command: [UInt8], of contract: String = "members", version: UInt32 = 7,
        by count: Int = .max
    ) throws -> RefusalReason? {
        let keys = houses.prefix(count).map(\.administrator.key)
        let intent = stage.intent(stage.home.administrator.id, contract, command, version: version)
        let stamps = keys.enumerated().map { ($0 == 0 ? StampPurpose.author : .approve, $1) }
        return try stage.submit(stage.transaction(intent, stamps: stamps))
    }

    /// The founder of a large network proposes every admission.
    @Test func aProposalThatWasCarriedOutFreesItsProposersQuota() throws {
        let home = stage.home
        var open = [Intent]()
        for _ in 0..<16 { open.append(try stage.pending()) }
        let intent = stage.waiting(
            PeopleCommands.grant("auditor", to: home.doctor.id), by: home.administrator)
        let further = try stage.propose(intent, .person(home.nurse.id), by: home.administrator)
        #expect(try stage.submit(further) == .proposalsFull)
        try stage.accept(stage.approve(open[0], by: home.doctor))
        try stage.accept(stage.propose(intent, .person(home.nurse.id), by: home.administrator))
    }

    private func admission(_ house: House, as kind: String) throws -> [UInt8] {
        var command = try stage.admit(house)
        command.admit.member.kind = kind
        return Wire.encode(command)
    }

    private func setKind(_ kind: String, of member: Identifier) -> [UInt8] {
        var command = WireMembersCommand()
        command.setKind.member = member.bytes.field
        command.setKind.kind = kind
        return Wire.encode(command)
    }

    @Test mutating func aKindNeedsVersion7AndAMajority() throws {
        let guest = try House(2)
        #expect(try vote(admission(guest, as: "insurer"), version: 6) == .malformed)
        #expect(try vote(admission(guest, as: "bank")) == .malformed)
        #expect(try vote(admission(guest, as: "insurer")) == nil)
        houses.append(guest)
        let change = setKind("practice", of: guest.member)
        #expect(try vote(change, version: 6) == .malformed)
        #expect(try vote(change, by: 1) == .policyNotMet)
        #expect(try vote(setKind("insurer", of: guest.member)) == .alreadyExists)
        #expect(try vote(setKind("unspecified", of: guest.member)) == .malformed)
        #expect(try vote(setKind("practice", of: stage.draw())) == .unknownSubject)
        #expect(try vote(change) == nil)
        #expect(try state.kind(of: guest.member) == .practice)
    }

    /// After any admissions and votes, a member may break the glass only if a vote has said so, or
    /// if it is from before kinds and the network has never named its care providers.
    @Test mutating func onlyAVoteMakesACareProvider() throws {
        var random = SeededGenerator()
        var kinds: [Identifier: String] = [:]
        var named: [Identifier] = []
        for _ in 0..<40 {
            let kind = try #require(MemberKind.choices.randomElement(using: &random)).rawValue
            switch Int.random(in: 0..<4, using: &random) {
            case 0 where houses.count < 6, 1 where houses.count < 6:
                let house = try House(UInt64(houses.count + 1))
                let isStated = Bool.random(using: &random)
                try #require(try vote(admission(house, as: isStated ? kind : "")) == nil)
                kinds[house.member] = isStated ? kind : kinds.isEmpty ? nil : "unspecified"
                houses.append(house)
            case 2:
                let member = try #require(houses.randomElement(using: &random)).member
                guard kinds[member] != kind else { continue }
                try #require(try vote(setKind(kind, of: member)) == nil)
                kinds[member] = kind
            default:
                let chosen = houses.map(\.member).filter { _ in Bool.random(using: &random) }
                guard chosen.sorted() != named else { continue }
                named = chosen.sorted()
                let command = PeopleCommands.authorities(CareProviders.attribute, named)
                try #require(try vote(Wire.encode(command), of: "people", version: 4) == nil)
            }
            let all = try CareProviders.all(state)
            for member in houses.map(\.member) {
                let expected =
                    switch kinds[member] {
                    case "hospital", "practice": true
                    case "insurer", "manufacturer", "research": false
                    case nil: named.isEmpty || named.contains(member)
                    default: named.contains(member)
                    }
                #expect(try CareProviders.include(member, state) == expected)
                #expect(all?.contains(member) ?? true == expected)
            }
        }
    }
}
