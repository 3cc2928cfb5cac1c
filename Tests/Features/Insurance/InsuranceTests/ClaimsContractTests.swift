import Foundation
import LedgerCore
import StandardContracts
import TestSupport
import Testing

@testable import Contracts
@testable import InsuranceContract

/// Random commands of a provider and two insurers, right and wrong.
struct ClaimsContractTests {
    private struct Ledger {
        /// The provider first. Each has a node and a person with the same id.
        let members = (1...3).compactMap { Identifier([UInt8](repeating: $0, count: 16)) }
        let claims = (11...16).compactMap { Identifier([UInt8](repeating: $0, count: 16)) }
        let services = (0..<5).map { Digest.sha256([$0]).bytes.field }
        var state = StateOverlay(emptyWith: .standard)
        /// By claim: the approvals that were given, and those that were paid and confirmed.
        var approved: [Identifier: [Data]] = [:]
        var paid: [Identifier: [Data]] = [:]
        var confirmed: [Identifier: [Data]] = [:]
        /// The claim that was paid for each service.
        var paidFor: [Data: Identifier] = [:]
        var turns = Set<Data>()

        let reverses: Bool

        init(reverses: Bool = false) {
            self.reverses = reverses
            var row = WireActiveContract()
            row.name = "claims"
            row.oldest = 1
            row.newest = reverses ? 2 : 1
            var versions = WireContractsState()
            versions.contracts = [row]
            state.set(.contracts, versions)
            for member in members {
                state.set(.member(member), WireMemberState())
                var person = WirePersonState()
                person.member = member.bytes.field
                person.roles = [member == members[0] ? "practitioner" : "insurer-officer"]
                state.set(.person(member), person)
            }
            var record = WireRecordState()
            record.custodian = members[0].bytes.field
            for claim in claims { state.set(.record(claim), record) }
        }

        mutating func refusal(_ command: WireInsuranceCommand, by member: Identifier) throws
            -> RefusalReason?
        {
            let node = Authority(
                author: member, member: member, node: member, signers: [], keys: [])
            let context = BlockContext(network: .zero, channel: "main", height: 1, timeMs: 1)
            do {
                try state.attempt { try ClaimsContract.apply(command, .zero, node, context, &$0) }
                return nil
            } catch let refusal as Refusal { return refusal.reason }
        }

        func command(on id: Identifier, _ random: inout SeededGenerator) throws
            -> WireInsuranceCommand
        {
            func rarely() -> Bool { Int.random(in: 0..<8, using: &random) == 0 }
            func fresh() -> Data { Digest.sha256(Identifier(using: &random).bytes).bytes.field }
            var command = WireInsuranceCommand()
            command.id = id.bytes.field
            guard let entry = try state.insurance(id) else {
                command.submit.record = id.bytes.field
                command.submit.insurer = members[.random(in: 1...2, using: &random)].bytes.field
                if rarely() { command.submit.replaces = claims[0].bytes.field }
                return command
            }
            var file = WireInsuranceFile()
            file.revision = entry.revision - (rarely() ? 1 : 0)
            file.version = entry.fileVersion + 1
            file.outcome = fresh()
            let approval = rarely() ? approved[id]?.first ?? fresh() : entry.approval
            switch Int.random(in: 0..<20, using: &random) {
            case 0..<7:
                command.decide.file = file
                command.decide.status =
                    [.approved, .approved, .partial, .pending, .denied].randomElement(
                        using: &random)
                    ?? .denied
                if rarely() { command.decide.status = entry.status }
                command.decide.isPayable = (command.decide.status != .denied) != rarely()
                command.decide.services = Array(services.shuffled(using: &random).prefix(1))
                if rarely() { command.decide.services = [] }
                command.decide.turn = rarely() ? Digest.zero.bytes.field : fresh()
            case 7..<12:
                command.pay.file = file
                command.pay.approval = approval
            case 12..<15: command.confirm = approval
            case 15..<17: command.appeal = file
            case 17..<19: command.dispute = file
            default: command.cancel = true
            }
            return command
        }

        /// Checks an accepted command against all before it.
        mutating func check(
            _ command: WireInsuranceCommand, on id: Identifier, by member: Identifier,
            before: WireInsuranceEntry?
        ) throws -> Bool {
            let after = try #require(try state.insurance(id))
            let isInsurer = Identifier(after.insurer) == member
            paidFor = try paidFor.filter { try state.insurance($0.value)?.status != .cancelled }
            switch command.command {
            case .decide(let decision):
                if decision.isPayable { approved[id, default: []].append(decision.file.outcome) }
                let wasCancelled = before?.status == .cancelled
                let isAllowed = reverses || before?.isOpen == true
                guard isAllowed, wasCancelled == (after.status == .cancelled),
                    try state.openReversal(of: id) == nil
                else { return false }
                return isInsurer && turns.insert(decision.turn).inserted
                    && decision.file.revision == before?.revision
                    && (!after.wasDisputed
                        || Set(after.services).isSuperset(of: before?.services ?? []))
            case .pay(let transfer):
                defer { paid[id, default: []].append(transfer.approval) }
                return isInsurer && approved[id]?.last == transfer.approval
                    && paid[id]?.contains(transfer.approval) != true
                    && [.approved, .partial].contains(before?.status)
                    && after.services.allSatisfy { paidFor.updateValue(id, forKey: $0) ?? id == id }
            case .confirm(let approval):
                confirmed[id, default: []].append(approval)
                return member == members[0] && confirmed[id] == paid[id]
            case .cancel:
                let isBookable = reverses && after.fileVersion > 0
                guard try state.openReversal(of: id) == (isBookable ? id : nil),
                    member == members[0], after.services.isEmpty, after.payment != .due
                else { return false }
                guard reverses else { return paid[id] == nil && !after.wasDisputed }
                return !after.wasDisputed || [.approved, .partial].contains(before?.status)
            case .appeal: return isInsurer && before?.wasAppealed == false
            case .dispute: return isInsurer && before?.wasDisputed == false
            default: return member == members[0]
            }
        }
    }

    @Test(arguments: [false, true])
    func eachApprovalIsPaidOnceAndEachServiceToOneClaim(reverses: Bool) async throws {
        var payments = 0
        var duplicates = 0
        for await seeded in Soak.cases(usual: 40, long: 20_000, pinned: 1) {
            var ledger = Ledger(reverses: reverses)
            var random = seeded.random
            for _ in 0..<300 {
                let id = ledger.claims[.random(in: 0..<6, using: &random)]
                let member = ledger.members[.random(in: 0..<3, using: &random)]
                var command = try ledger.command(on: id, &random)
                command.person = member.bytes.field
                let before = try ledger.state.insurance(id)
                if let refusal = try ledger.refusal(command, by: member) {
                    if refusal == .serviceClaimed { duplicates += 1 }
                    #expect(try ledger.state.insurance(id) == before, "\(seeded)")
                    continue
                }
                let isSound = try ledger.check(command, on: id, by: member, before: before)
                try #require(isSound, "\(command) after \(String(describing: before)): \(seeded)")
                let held = try ledger.claims.flatMap {
                    try ledger.state.insurance($0)?.services ?? []
                }
                try #require(Set(held).count == held.count, "\(seeded)")
            }
            payments += ledger.paid.count
        }
        #expect(payments > 0 && duplicates > 0)
    }

    @Test func aStepNamesAKnownClaimItsRevisionAndItsApproval() throws {
        var ledger = Ledger()
        let id = ledger.claims[0]
        let provider = ledger.members[0]
        let insurer = ledger.members[1]
        let approval = Digest.sha256([8]).bytes.field
        let other = Digest.sha256([9]).bytes.field
        var submission = WireInsuranceSubmission()
        submission.record = id.bytes.field
        submission.insurer = insurer.bytes.field
        func decide(revision: Int) -> CaseChange.Step {
            var decision = WireInsuranceDecision()
            decision.file.revision = .init(revision)
            decision.file.outcome = approval
            decision.status = .approved
            decision.isPayable = true
            decision.turn = other
            return .decide(decision)
        }
        func pay(_ approval: Data) -> CaseChange.Step {
            var command = WireInsuranceCommand()
            command.pay.file.revision = 2
            command.pay.file.outcome = other
            command.pay.approval = approval
            return .pay(command.pay)
        }
        let steps: [(CaseChange.Step, Identifier, RefusalReason?)] = [
            (.cancel(true), provider, .unknownCase),
            (.submit(submission), provider, nil),
            (decide(revision: 0), insurer, .caseChanged),
            (decide(revision: 1), insurer, nil),
            (pay(other), insurer, .notApproved),
            (pay(approval), insurer, nil),
            (.confirm(other), provider, .notApproved),
            (.confirm(approval), provider, nil),
        ]
        for (step, member, reason) in steps {
            var command = WireInsuranceCommand()
            command.id = id.bytes.field
            command.person = member.bytes.field
            command.command = step
            #expect(try ledger.refusal(command, by: member) == reason, "\(step)")
        }
    }

    @Test func aNodeErasesAFileOnlyAfterItsClaim() throws {
        var ledger = Ledger()
        let id = ledger.claims[0]
        let file = ledger.claims[1]
        let insurer = ledger.members[1]
        var command = WireInsuranceCommand()
        command.id = id.bytes.field
        command.person = ledger.members[0].bytes.field
        command.submit.record = id.bytes.field
        command.submit.insurer = insurer.bytes.field
        #expect(try ledger.refusal(command, by: ledger.members[0]) == nil)
        var record = WireRecordState()
        record.custodian = insurer.bytes.field
        ledger.state.set(.record(file), record)
        var named = WireInsuranceErasure()
        named.id = id.bytes.field
        named.record = file.bytes.field
        named.isInsurers = true
        command.erase.files = [named]
        #expect(try ledger.refusal(command, by: insurer) == .unknownErasure)
        var orphan = WireInsuranceOrphan()
        var orphans = WireInsuranceCommand()
        orphan.id = id.bytes.field
        orphan.source = file.bytes.field
        orphans.erase.claims = [orphan]
        #expect(try ledger.refusal(orphans, by: ledger.members[0]) == .unknownErasure)

        let cause = Digest.sha256([1])
        record.custodian = ledger.members[0].bytes.field
        record.erasure = cause.bytes.field
        ledger.state.set(.record(id), record)
        ledger.state.set(.erasure(cause), WireErasureState())
        #expect(try ledger.refusal(command, by: ledger.members[2]) == .notCustodian)
        var held = WireRecordGuardState()
        held.holds = [cause.bytes.field]
        ledger.state.set(.recordGuard(file), held)
        #expect(try ledger.refusal(command, by: insurer) == .legalHold)
        ledger.state.remove(.recordGuard(file))
        #expect(try ledger.refusal(command, by: insurer) == nil)
        #expect(try ledger.refusal(command, by: insurer) == .caseClosed)
    }
}
