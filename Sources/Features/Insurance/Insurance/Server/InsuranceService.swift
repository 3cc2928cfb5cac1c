import CairnKit
import ClaimRules
import FoundationEssentials
import InsuranceContract
import Sharing

/// The state that a member's insurance work shares: as a provider, as a patient's member and as an
/// insurer. Each job is an `InsurancePart`.
///
/// A step commits its records together with the ledger command that names them.
/// The provider's records follow from the ledger, and its worker completes them after a crash.
final class InsuranceService: Sendable {
    let access: AccessControl
    let records: Records
    let store: CaseStore
    let exchange: ShareExchange
    let clock: @Sendable () -> UInt64
    /// Unowned, because the node owns the services.
    unowned let services: FeatureServices
    /// One step at a time on a claim, and one decision at a time on a policy.
    let turns = KeyedMutex()
    let jobs: RetryQueue<InsuranceJob>
    /// Claims that a request is currently processing, so that the worker can skip them.
    let submitting = Mutex(Set<Identifier>())
    let outbox = Mutex(Outbox())
    let accounts = Mutex(AccountCache())
    /// Claims often cite records of one import, whose transaction is slow to decode.
    let lastImport = Mutex<(id: Digest, writes: [RecordsCommand.Write])?>(nil)
    /// Set once the node serves HTTP.
    let proofs = Mutex<ProofMaker?>(nil)
    /// Each insurer's officers, as of a count of changes to people.
    let officers = Mutex<(changes: Int, byMember: [Identifier: [Identifier]])?>(nil)
    let paymentHeights = Mutex(PaymentFinality.Heights())
    let main: ChannelLedger
    let cases: CaseIndex
    /// The claims whose provider last said that the patient no longer permits the bill.
    let withdrawnBills: FeatureStore<Bool>
    /// By claim, the versions of its file whose dependent claims may have yet to be reopened.
    let replacedDecisions: FeatureStore<Set<UInt32>>

    /// The size limit of a note, a statement or a payment's reference.
    static let textBytesMax = 4_000

    init(_ context: NodeContext) throws {
        main = context.ledgers.main
        cases = CaseIndex(context.records.state, at: context.access.member)
        withdrawnBills = try FeatureStore(BillWithholder.declaration, context)
        replacedDecisions = try FeatureStore(ClaimReverser.declaration, context)
        access = context.access
        records = context.records
        clock = context.clock
        store = CaseStore(records: context.records)
        services = context.services
        exchange = context.services[ShareExchange.self]
        jobs = RetryQueue("insurance", context.services)
    }

    var member: Identifier { access.member }
    var state: LedgerState { records.state }
    var disclosures: Disclosures { exchange.disclosures }
    var people: PeopleDirectory { PeopleDirectory(state: state) }

    static func day(_ ms: UInt64) -> String { FHIRTime.date(Int64(clamping: ms)) }

    static func salt() -> String {
        var random = SystemRandomNumberGenerator()
        return "\(Identifier(using: &random))"
    }

    static func checked(_ text: String, _ what: String) throws -> String {
        guard text.utf8.count <= textBytesMax else {
            throw NodeError(.tooLarge, "the \(what) exceeds \(textBytesMax) bytes")
        }
        return text.allSatisfy(\.isWhitespace) ? "" : text
    }
}

extension WireInsuranceEntry {
    init(stored bytes: [UInt8]) throws {
        self = try Wire.decode(
            Self.self, from: bytes, what: "claim", limitBytes: WireLimit.transactionBytes)
    }
}

/// Turns a refusal by the rules into the node's error.
func readable<Value>(_ read: () throws -> Value) throws -> Value {
    do { return try read() } catch let error as RuleError {
        throw NodeError(.unprocessable, error.description)
    } catch let error as JSONError {
        throw NodeError(.badRequest, error.description)
    }
}

/// Like `try?`, but logs a failure unless it is a `NodeError` with one of the expected codes.
func logged<Value>(
    _ what: StaticString, expecting codes: NodeError.Code..., body: () async throws -> Value
) async -> Value? {
    await FailureLog.attempt(what) {
        do { return try await body() } catch let error as NodeError where codes.contains(error.code)
        {
            return nil
        }
    }
}
