import Foundation
import LedgerCore
import StandardContracts
import TestSupport
import Testing

@testable import Contracts
@testable import StudiesContract

/// Commands of all roles at three members, right and wrong.
struct StudyContractTests {
    /// A person, or without a role their member's node.
    private struct Party: Hashable {
        let place: UInt8
        let role: Role?

        static let roles: [Role] = [.researcher, .administrator, .privacyOfficer, .nurse, .patient]

        var member: Identifier { id(place, 0) }
        var person: Identifier {
            id(place, UInt8(role.flatMap(Self.roles.firstIndex) ?? 9) + 1)
        }
    }

    private struct Ledger {
        let members = (1...3).map { id($0, 0) }
        var state = StateOverlay(emptyWith: .standard)
        var nowMs: UInt64 = 1
        var studies: [Identifier] = []

        init() {
            var roll = WireMembersRoll()
            roll.members = members.map { $0.bytes.field }
            state.set(.roll, roll)
            for place in UInt8(1)...3 {
                state.set(.member(id(place, 0)), WireMemberState())
                for role in Party.roles { grant([role], to: Party(place: place, role: role)) }
            }
        }

        mutating func grant(_ roles: [Role], to party: Party) {
            var person = WirePersonState()
            person.member = party.member.bytes.field
            person.roles = roles.map(\.rawValue)
            state.set(.person(party.person), person)
        }

        func terms(_ change: (inout WireStudyTerms) -> Void = { _ in }) -> WireStudyTerms {
            var terms = WireStudyTerms()
            terms.title = "Diabetes"
            terms.purpose = "Prevalence by age"
            terms.fromMs = nowMs + 20
            terms.untilMs = nowMs + 300
            terms.budget = 1_000
            terms.members = members.dropFirst().map { $0.bytes.field }
            change(&terms)
            return terms
        }

        mutating func refusal(_ act: StudyContractCommand, by party: Party) throws -> RefusalReason?
        {
            nowMs += 1
            let authority = Authority(
                author: party.person, member: party.member,
                node: Party(place: party.place, role: nil).person,
                signers: try Authority.signer(party.person, state).map { [$0] } ?? [], keys: [])
            let context = BlockContext(network: .zero, channel: "main", height: 1, timeMs: nowMs)
            let transaction = Digest.sha256(Array("\(nowMs)".utf8))
            let command: WireStudyCommand = try Contracts.command(act.bytes)
            do {
                try state.attempt {
                    try StudyContract.apply(command, transaction, authority, context, &$0)
                }
            } catch let refusal as Refusal { return refusal.reason }
            if case .propose = act, let id = StudyContract.id(proposedIn: transaction) {
                studies.append(id)
            }
            return nil
        }

        func entry(_ key: StateKey) throws -> WireResearchChoiceState? {
            try state.value(key, as: WireResearchChoiceState.self)
        }
    }

    /// What the rules promise, kept apart from the state.
    private struct Model {
        var approvers = Set<Identifier>()
        var paid: [Digest: UInt64] = [:]
        var isClosed = false
        var spent: UInt64 { paid.values.reduce(0, +) }
    }

    private let researcher = Party(place: 1, role: .researcher)

    @Test func spendingNeverPassesBudgetPeriodOrApproval() async throws {
        var seen = Set<RefusalReason?>()
        for await seeded in Soak.cases(usual: 30, long: 20_000, pinned: 1) {
            var ledger = Ledger()
            var random = seeded.random
            var model = Model()
            let terms = ledger.terms()
            try #require(try ledger.refusal(.propose(terms), by: researcher) == nil)
            let study = ledger.studies[0]
            for _ in 0..<330 {
                let roll = Int.random(in: 0..<300, using: &random)
                let roles: [Role?] = Party.roles + [nil, nil, nil, nil]
                let party = Party(
                    place: .random(in: 1...3, using: &random),
                    role: roles[.random(in: roles.indices, using: &random)])
                let isOfficer = [.administrator, .privacyOfficer].contains(party.role)
                let isOpen = !model.isClosed && ledger.nowMs + 1 < terms.untilMs
                var act = StudyContractCommand.close(study)
                var isAllowed = false
                var next = model
                if roll < 2 {
                    isAllowed =
                        !model.isClosed && (party == researcher || isOfficer && party.place == 1)
                    next.isClosed = true
                } else if roll < 60 {
                    let before = try #require(try ledger.state.study(study))
                    let approves = roll % 3 > 0
                    act = .decide(study, approves: approves)
                    let isFirst =
                        party.place > 1
                        && before.decisions[Int(party.place) - 2].verdict == .unspecified
                    isAllowed =
                        isOpen && isOfficer && party.place > 1
                        && (isFirst || approves != model.approvers.contains(party.member))
                    next.approvers.remove(party.member)
                    if approves { next.approvers.insert(party.member) }
                } else {
                    let query = Digest.sha256([.random(in: 0..<12, using: &random)])
                    let epsilon: UInt64 = roll < 70 ? .max : roll < 100 ? 1 : 250
                    act = .spend(study, query: query, epsilon: epsilon)
                    isAllowed =
                        isOpen && party == Party(place: 1, role: nil) && !model.approvers.isEmpty
                        && ledger.nowMs + 1 >= terms.fromMs
                        && model.paid[query].map { $0 == epsilon }
                            ?? (epsilon <= terms.budget - model.spent)
                    next.paid[query] = epsilon
                }
                let refusal = try ledger.refusal(act, by: party)
                seen.insert(refusal)
                try #require((refusal == nil) == isAllowed, "\(act) by \(party): \(seeded)")
                if isAllowed { model = next }
                let after = try #require(try ledger.state.study(study))
                try #require(
                    after.spent == model.spent && Set(after.approvers) == model.approvers
                        && after.queries == model.paid.count, "\(seeded)")
            }
        }
        #expect(
            seen.isSuperset(of: [
                nil, .budgetExceeded, .spendDiffers, .studyClosed, .studyNotActive, .notParticipant,
            ]))
    }

    @Test(arguments: [1, 2] as [UInt32])
    func aMembersBudgetsOfAYearAreCappedFromVersionTwoOn(version: UInt32) throws {
        var ledger = Ledger()
        var table = WireContractsState()
        var row = WireActiveContract()
        row.name = "studies"
        row.oldest = 1
        row.newest = version
        table.contracts = [row]
        ledger.state.set(.contracts, table)
        let over: RefusalReason? = version == 2 ? .yearlyBudgetExceeded : nil
        func propose(_ budget: UInt64, at place: UInt8 = 1) throws -> RefusalReason? {
            let terms = ledger.terms {
                $0.budget = budget
                $0.untilMs = StudyContract.timeMsMax
            }
            return try ledger.refusal(.propose(terms), by: Party(place: place, role: .researcher))
        }
        func decide(_ study: Int, at place: UInt8, _ approves: Bool = true) throws -> RefusalReason?
        {
            try ledger.refusal(
                .decide(ledger.studies[study], approves: approves),
                by: Party(place: place, role: .privacyOfficer))
        }
        #expect(try [propose(6_000), propose(4_001), propose(4_000)] == [nil, nil, nil])
        // A study counts once, and a withdrawal gives nothing back.
        #expect(
            try [decide(0, at: 2), decide(0, at: 2, false), decide(0, at: 3)] == [nil, nil, nil])
        #expect(try [decide(1, at: 2), decide(2, at: 2)] == [over, nil])
        #expect(try [propose(1), propose(10_000, at: 2)] == [over, nil])
        ledger.nowMs += 365 * 86_400_000
        #expect(try propose(1) == over)
        ledger.nowMs += 86_400_000
        #expect(try [propose(10_001), propose(10_000)] == [over, nil])
    }

    @Test func aStudyThatNobodyProposedIsUnknown() throws {
        var ledger = Ledger()
        let study = id(9, 9)
        let acts: [(StudyContractCommand, Party)] = [
            (.decide(study, approves: true), Party(place: 2, role: .privacyOfficer)),
            (.spend(study, query: .zero, epsilon: 1), Party(place: 1, role: nil)),
            (.close(study), researcher),
        ]
        for (act, party) in acts {
            #expect(try ledger.refusal(act, by: party) == .unknownStudy, "\(act)")
        }
    }

    @Test func staffNeverReplaceWhatAPatientSigned() async throws {
        let tokens = (1...4).map { id(7, $0) }
        for await seeded in Soak.cases(usual: 10, long: 20_000, pinned: 1) {
            var ledger = Ledger()
            var random = seeded.random
            var own: [StateKey: WireResearchAnswer] = [:]
            var recorded: [StateKey: WireResearchAnswer] = [:]
            for _ in 0..<100 {
                let place = UInt8.random(in: 1...2, using: &random)
                let answer = WireResearchAnswer.allCases[.random(in: 0..<3, using: &random)]
                let some = Array(tokens.shuffled(using: &random).prefix(2))
                let role = Party.roles[.random(in: 2..<5, using: &random)]
                let person = Party(place: place, role: role)
                let isRecorded = Bool.random(using: &random)
                let refusal = try ledger.refusal(
                    .choose(some, answer, recorder: isRecorded ? person.person : nil),
                    by: isRecorded ? Party(place: place, role: nil) : person)
                try #require((refusal == nil) == (isRecorded != (role == .patient)), "\(seeded)")
                for key in some.map({ StateKey.choice($0, of: person.member) }) where refusal == nil
                {
                    let kept = answer == .unspecified ? nil : answer
                    if !isRecorded {
                        own[key] = kept
                        recorded[key] = nil
                    }
                    if isRecorded, own[key] == nil { recorded[key] = kept }
                }
                for member in ledger.members {
                    for key in tokens.map({ StateKey.choice($0, of: member) }) {
                        try #require(
                            try ledger.entry(key)?.answer == own[key] ?? recorded[key], "\(seeded)")
                    }
                }
            }
        }
    }

    @Test func aProposalStaysWithinLimits() throws {
        var ledger = Ledger()
        let faults: [(inout WireStudyTerms) -> Void] = [
            { $0.title = "" }, { $0.title = "a\u{1b}[2J" }, { $0.title = "a\u{202e}b" },
            { $0.purpose = String(repeating: "é", count: 1_001) }, { $0.budget = 0 },
            { $0.budget = .max }, { $0.untilMs = .max }, { $0.untilMs = $0.fromMs },
            {
                $0.fromMs = 0
                $0.untilMs = 1
            }, { $0.members = [] }, { $0.members.reverse() },
            { $0.types = ["Patient", "Patient"] }, { $0.types = ["a b"] },
            { $0.classes = ["none"] }, { $0.protocolDigest = Data([1]) },
        ]
        for fault in faults {
            #expect(try ledger.refusal(.propose(ledger.terms(fault)), by: researcher) == .malformed)
        }
        let strangers = ledger.terms { $0.members = [id(9, 0).bytes.field] }
        #expect(try ledger.refusal(.propose(strangers), by: researcher) == .unknownSubject)
        let nurse = Party(place: 1, role: .nurse)
        #expect(try ledger.refusal(.propose(ledger.terms()), by: nurse) == .policyNotMet)
    }

    @Test func aStudyStopsWhenItsResearcherLosesTheRole() throws {
        var ledger = Ledger()
        _ = try ledger.refusal(.propose(ledger.terms { $0.fromMs = 0 }), by: researcher)
        let study = ledger.studies[0]
        let node = Party(place: 1, role: nil)
        _ = try ledger.refusal(
            .decide(study, approves: true), by: Party(place: 2, role: .administrator))
        let spend = StudyContractCommand.spend(study, query: .zero, epsilon: 1)
        #expect(try ledger.refusal(spend, by: node) == nil)
        ledger.grant([], to: researcher)
        #expect(try ledger.refusal(spend, by: node) == .policyNotMet)
    }

    @Test func thePolicyTakesAMajorityWithinAMonth() throws {
        var ledger = Ledger()
        func vote(_ isOptOut: Bool, _ place: UInt8, _ role: Role = .administrator) throws -> Bool? {
            let party = Party(place: place, role: role)
            return try ledger.refusal(.vote(isOptOut: isOptOut), by: party) == nil
                ? ledger.state.research().isOptOut : nil
        }
        #expect(try [vote(true, 1, .privacyOfficer), vote(false, 1)] == [nil, nil])
        #expect(try [vote(true, 1), vote(true, 1), vote(false, 1)] == [false, false, false])
        #expect(try vote(true, 2) == false)
        ledger.nowMs += Approvals.windowMaxMs
        #expect(try [vote(true, 3), vote(true, 1)] == [false, true])
        #expect(try [vote(false, 1), vote(false, 2)] == [true, false])
    }

    @Test func anEnrolmentCountsOnlyForAnEarlierProtocol() throws {
        var ledger = Ledger()
        let patient = Party(place: 2, role: .patient)
        let node = Party(place: 2, role: nil)
        let token = id(7, 1)
        let nurse = Party(place: 2, role: .nurse).person
        let trial = ledger.terms { $0.protocolDigest = Digest.sha256([1]).bytes.field }
        func counts() throws -> [Bool] {
            let entry = try #require(try ledger.entry(.enrolment(token, of: patient.member)))
            return try ledger.studies.compactMap(ledger.state.study).map(entry.enrols)
        }
        _ = try ledger.refusal(.propose(ledger.terms()), by: researcher)
        #expect(try ledger.refusal(.enrol([token], .yes), by: patient) == .noProtocol)
        _ = try ledger.refusal(.propose(trial), by: researcher)
        #expect(try ledger.refusal(.enrol([token], .no), by: patient) == .notEnrolled)
        #expect(
            try ledger.refusal(.enrol([token], .yes, recorder: nurse), by: node) == .policyNotMet)
        #expect(try ledger.refusal(.enrol([token], .yes), by: patient) == nil)
        _ = try ledger.refusal(.propose(trial), by: researcher)
        #expect(try counts() == [false, true, false])
        #expect(try ledger.refusal(.enrol([token], .no, recorder: nurse), by: node) == nil)
        #expect(try counts() == [false, false, false])
    }
}

private func id(_ first: UInt8, _ second: UInt8) -> Identifier {
    var random = SeededGenerator(seed: 0)
    return Identifier([first, second] + [UInt8](repeating: 0, count: 14))
        ?? Identifier(using: &random)
}
