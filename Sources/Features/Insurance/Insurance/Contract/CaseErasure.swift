import Contracts
import LedgerCore

/// Extends an erasure to the case files of a claim or policy.
///
/// The approval of the privacy officer who erased the Claim or Coverage covers these files too, so
/// the erasure starts as approved, and each party may name one file. A provider can also name a
/// Claim whose patient another member has erased. A legal hold blocks both kinds.
enum CaseErasure {
    /// A ClaimResponse and an ExplanationOfBenefit.
    private static let responsesMax = 2

    /// - Parameter supersedes: whether the files are erased because they were rewritten, and not
    ///   because of another erasure.
    static func apply(
        _ command: WireInsuranceErasures, supersedes: Bool, _ id: Digest, _ authority: Authority,
        _ context: BlockContext, _ state: inout StateOverlay
    ) throws {
        guard (1...ClaimsContract.erasedMax).contains(command.files.count + command.claims.count),
            !supersedes || command.claims.isEmpty
        else { throw Refusal(.malformed) }
        var erasure = WireErasureState()
        var records = [Identifier]()
        func erase(
            _ field: some Sequence<UInt8>, after cause: WireErasureState,
            _ state: inout StateOverlay
        ) throws {
            guard let record = Identifier(field) else { throw Refusal(.malformed) }
            erasure.asker = cause.asker
            erasure.officer = cause.officer
            let guarded = try state.value(.recordGuard(record), as: WireRecordGuardState.self)
            guard guarded?.holds.isEmpty ?? true else { throw Refusal(.legalHold) }
            guard guarded?.asked.isEmpty ?? true else { throw Refusal(.erasureWaits) }
            var entry = try state.requireRecord(record, of: authority.member)
            entry.erasure = id.bytes.field
            state.set(.record(record), entry)
            records.append(record)
        }
        for claim in command.claims {
            guard let entry = try Identifier(claim.id).flatMap(state.insurance), !entry.isPolicy
            else { throw Refusal(.unknownCase) }
            guard claim.responses.count <= responsesMax else { throw Refusal(.malformed) }
            let cause = try state.erasure(ofRecord: claim.source)
            guard Identifier(cause.member) != authority.member else {
                throw Refusal(.policyNotMet)
            }
            for record in [entry.record] + claim.responses {
                try erase(record, after: cause, &state)
            }
        }
        for file in command.files {
            let cause =
                try supersedes
                ? supersede(file, authority, &state) : close(file, of: authority.member, &state)
            try erase(file.record, after: cause, &state)
        }
        var holder = WireErasureHolder()
        holder.member = authority.member.bytes.field
        erasure.member = holder.member
        erasure.holders = [holder]
        erasure.records = records.sorted().map { $0.bytes.field }
        erasure.ground = ErasureGround.sharedCopy.rawValue
        erasure.reason = supersedes ? "superseded" : "source-erased"
        erasure.askedMs = context.timeMs
        erasure.decidedMs = context.timeMs
        erasure.standing = .approved
        state.set(.erasure(id), erasure)
    }

    /// Records that the insurer has superseded a claim's file, which it may do only once. The node
    /// is responsible for this erasure.
    private static func supersede(
        _ file: WireInsuranceErasure, _ authority: Authority, _ state: inout StateOverlay
    ) throws -> WireErasureState {
        guard let id = Identifier(file.id), let entry = try state.insurance(id), !entry.isPolicy
        else { throw Refusal(.unknownCase) }
        guard file.isInsurers, Identifier(entry.insurer) == authority.member else {
            throw Refusal(.notCustodian)
        }
        guard try state.value(.insuranceFileKept(id), as: WireInsuranceToken.self) == nil else {
            throw Refusal(.caseClosed)
        }
        var mark = WireInsuranceToken()
        mark.claim = file.id
        state.set(.insuranceFileKept(id), mark)
        var cause = WireErasureState()
        cause.asker = authority.node.bytes.field
        cause.officer = authority.node.bytes.field
        return cause
    }

    /// Marks a party's file as erased, and returns the erasure that it follows from.
    private static func close(
        _ file: WireInsuranceErasure, of member: Identifier, _ state: inout StateOverlay
    ) throws -> WireErasureState {
        guard let id = Identifier(file.id), var entry = try state.insurance(id) else {
            throw Refusal(.unknownCase)
        }
        guard Identifier(file.isInsurers ? entry.insurer : entry.member) == member else {
            throw Refusal(.notCustodian)
        }
        let cause = try state.erasure(ofRecord: entry.record)
        let flag: WritableKeyPath<WireInsuranceEntry, Bool> =
            file.isInsurers ? \.isInsurersFileErased : \.isMembersFileErased
        guard !entry[keyPath: flag] else { throw Refusal(.caseClosed) }
        entry[keyPath: flag] = true
        state.set(.insurance(id), entry)
        return cause
    }
}

extension StateOverlay {
    /// The approved erasure of a record.
    fileprivate func erasure(ofRecord field: some Sequence<UInt8>) throws -> WireErasureState {
        guard let record = Identifier(field),
            let source = try value(.record(record), as: WireRecordState.self),
            let id = Digest(source.erasure),
            let erasure = try value(.erasure(id), as: WireErasureState.self)
        else { throw Refusal(.unknownErasure) }
        return erasure
    }

    /// Returns a record's entry. Refuses unless the member holds the record and has not erased it.
    @discardableResult
    func requireRecord(_ record: Identifier, of member: Identifier) throws -> WireRecordState {
        guard let entry = try value(.record(record), as: WireRecordState.self) else {
            throw Refusal(.unknownRecord)
        }
        guard Identifier(entry.custodian) == member else { throw Refusal(.notCustodian) }
        guard entry.erasure.isEmpty else { throw Refusal(.recordErased) }
        return entry
    }
}
