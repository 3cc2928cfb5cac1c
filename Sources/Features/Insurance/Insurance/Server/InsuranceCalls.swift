import CairnKit
import ClaimRules
import FoundationEssentials
import InsuranceContract
import Sharing

/// A question from another member, or from this one where it is provider and insurer.
protocol InsuranceQuestion: Sendable {
    func question<Question: Decodable>(as type: Question.Type) throws -> Question
}

extension MemberCall: InsuranceQuestion {}

struct LocalQuestion: InsuranceQuestion {
    let body: Data

    func question<Question: Decodable>(as type: Question.Type) throws -> Question {
        try body.decoded()
    }
}

/// Makes and answers the calls between members about claims and policies.
struct InsuranceCalls: InsurancePart, MemberCallHandler {
    let insurance: InsuranceService

    /// Asks a member, which may be this one.
    func ask<Answer: Codable>(_ party: Data, _ call: InsuranceCall, _ question: some Encodable)
        async throws -> Answer
    {
        let other = try Identifier(field: party, of: "member")
        guard other == member else {
            return try await services[MemberCalls.self].ask(other, call.rawValue, question)
        }
        let asked = LocalQuestion(body: try JSONEncoder().encode(question))
        return try JSONEncoder().encode(try await answer(call, asked, from: member)).decoded()
    }

    /// Asks a member; `nil` if it cannot be reached, or refuses. Throws if local data is damaged.
    func askIfReachable<Answer: Codable>(
        _ party: Data, _ call: InsuranceCall, _ question: some Encodable
    ) async throws -> Answer? {
        do { return try await ask(party, call, question) as Answer } catch let error as NodeError
            where error.code != .damaged || !ledger.isOwn(party)
        {
            return nil
        }
    }

    func answer(_ call: MemberCall) async throws -> (any Encodable)? {
        guard let name = InsuranceCall(rawValue: call.name) else { return nil }
        return try await answer(name, call, from: call.member)
    }

    func answer(_ name: InsuranceCall, _ call: some InsuranceQuestion, from asker: Identifier)
        async throws -> any Encodable
    {
        switch name {
        case .plans: return try await insurance.planCatalogue.ownPlans().map { Data($0.json) }
        case .enrol:
            try await insurance.policyRegister.enrol(
                call.question(as: PolicyFile.self), from: asker)
            return true
        case .eligibility:
            return try await insurance.planCatalogue.eligibility(
                call.question(as: InsuranceCall.Eligibility.self))
        case .shares:
            return try await insurance.batcher.progress(
                call.question(as: InsuranceCall.NewShares.self), from: asker)
        case .copies:
            try await insurance.exchange.take(call.question(as: [Data].self), from: asker)
            return true
        case .submit:
            return try await insurance.batcher.receive(
                call.question(as: [ClaimSubmission].self), from: asker)
        case .report:
            let (id, entry) = try await addressed(call.question(as: String.self), by: asker)
            return try await insurance.decider.report(id, entry)
        case .claims:
            return try await insurance.viewer.claims(
                call.question(as: InsuranceCall.PolicyClaims.self), for: asker)
        case .object:
            return try await insurance.settler.take(
                call.question(as: InsuranceCall.Objection.self), from: asker)
        case .proof: return try await proof(call.question(as: InsuranceCall.Proof.self), for: asker)
        case .cover:
            let asked = try call.question(as: InsuranceCall.Cover.self)
            let found = try await insurance.policyRegister.policy(of: asked.insured, on: asked.day)
            return [found].compactMap { $0 }.filter { $0.covers(asked.day) }.map { "\($0.id)" }
        case .evidence:
            return try await insurance.discloser.evidence(
                call.question(as: String.self), for: asker)
        case .bills:
            return await insurance.withholder.permittedBills(
                try call.question(as: [String].self), for: asker)
        case .ask:
            try await insurance.questions.take(
                call.question(as: InsuranceCall.Question.self), from: asker)
            return true
        case .questions:
            return try await insurance.questions.questions(
                on: call.question(as: [String].self), for: asker)
        case .standing:
            return try await insurance.follower.standing(call.question(as: String.self), for: asker)
        case .grants:
            return try await insurance.coordinator.grants(
                call.question(as: String.self), for: asker)
        }
    }

    /// A claim or policy that the asking member has addressed to this insurer.
    func addressed(_ text: String, by asker: Identifier, isPolicy: Bool = false) async throws
        -> (Identifier, WireInsuranceEntry)
    {
        guard let id = Identifier(hex: text) else {
            throw InsuranceLedger.missing(isPolicy: isPolicy)
        }
        let entry = try await ledger.entry(id)
        guard entry.isPolicy == isPolicy, Identifier(entry.member) == asker,
            ledger.isOwn(entry.insurer),
            try !ledger.isErased(entry)
        else { throw InsuranceLedger.missing(isPolicy: isPolicy) }
        return (id, entry)
    }

    /// A proof without the commitment's opening, so it reveals only what the insurer's own ledger
    /// has.
    private func proof(_ asked: InsuranceCall.Proof, for asker: Identifier) async throws -> Data {
        _ = try ledger.claim(asked.claim, sentTo: asker)
        guard let record = Identifier(hex: asked.record), try state.isOwn(record, member),
            let proofs = insurance.proofs.withLock({ $0 })
        else { throw InsuranceLedger.missing(isPolicy: false) }
        return Data(
            try await proofs.proof(of: record, version: asked.version, opening: false))
    }
}
