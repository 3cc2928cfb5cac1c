import CairnKit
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

extension InsuranceService: MemberCallHandler {
    func answer(_ call: MemberCall) async throws -> (any Encodable)? {
        guard let name = InsuranceCall(rawValue: call.name) else { return nil }
        return try await answer(name, call, from: call.member)
    }

    func answer(_ name: InsuranceCall, _ call: some InsuranceQuestion, from asker: Identifier)
        async throws -> any Encodable
    {
        switch name {
        case .plans: return try await ownPlans().map { Data($0.json) }
        case .enrol:
            try await enrol(call.question(as: PolicyFile.self), from: asker)
            return true
        case .eligibility:
            return try await eligibility(call.question(as: InsuranceCall.Eligibility.self))
        case .shares:
            return try await progress(call.question(as: InsuranceCall.NewShares.self), from: asker)
        case .copies:
            try await exchange.take(call.question(as: [Data].self), from: asker)
            return true
        case .submit:
            return try await receive(call.question(as: [ClaimSubmission].self), from: asker)
        case .report:
            let (id, entry) = try await addressed(call.question(as: String.self), by: asker)
            return try await report(id, entry)
        case .claims:
            return try await claims(call.question(as: InsuranceCall.PolicyClaims.self), for: asker)
        case .object:
            return try await take(call.question(as: InsuranceCall.Objection.self), from: asker)
        case .proof: return try await proof(call.question(as: InsuranceCall.Proof.self), for: asker)
        case .cover:
            let asked = try call.question(as: InsuranceCall.Cover.self)
            let found = try await policy(of: asked.insured, on: asked.day)
            return [found].compactMap { $0 }.filter { $0.covers(asked.day) }.map { "\($0.id)" }
        case .evidence: return try await evidence(call.question(as: String.self), for: asker)
        case .bills: return await permittedBills(try call.question(as: [String].self), for: asker)
        case .grants: return try await grants(call.question(as: String.self), for: asker)
        }
    }

    /// A claim or policy that the asking member has addressed to this insurer.
    func addressed(_ text: String, by asker: Identifier, isPolicy: Bool = false) async throws
        -> (Identifier, WireInsuranceEntry)
    {
        guard let id = Identifier(hex: text) else { throw Self.missing(isPolicy: isPolicy) }
        let entry = try await entry(id)
        guard entry.isPolicy == isPolicy, Identifier(entry.member) == asker, isOwn(entry.insurer),
            try !isErased(entry)
        else { throw Self.missing(isPolicy: isPolicy) }
        return (id, entry)
    }

    /// Without its opening, a proof has only what the insurer's own ledger has.
    private func proof(_ asked: InsuranceCall.Proof, for asker: Identifier) async throws -> Data {
        _ = try claim(asked.claim, sentTo: asker)
        guard let record = Identifier(hex: asked.record), try state.isOwn(record, member),
            let proofs = proofs.withLock({ $0 })
        else { throw Self.missing(isPolicy: false) }
        return Data(try await proofs.proof(of: record, version: asked.version, opening: false))
    }
}
