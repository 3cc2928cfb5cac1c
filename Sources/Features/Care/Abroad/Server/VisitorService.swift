import AccessPolicy
import Bridges
import CairnClient
import CivilTime
import Contracts
import Erasure
import FHIR
import FHIROperations
import FeatureKit
import FoundationEssentials
import HTTPKit
import Identity
import LedgerCore
import LedgerRuntime
import NodeSupport
import RecordStore
import Synchronization

/// A patient from another network, known here by one pass alone.
struct Visitor: PatientRecordValue {
    static let kind = "visitor"

    let code: String
    let home: ForeignMember
    let untilMs: UInt64
    var summary: SummaryExtract?
    /// `Type/id` of the entries that match a valid proof.
    var proven: Set<String> = []

    var id: Identifier { Identifier(hashing: code) }
    var filing: PatientFiling { PatientFiling(name: "\(id)", patient: nil) }
}

/// Abroad: keeps verified copies of summaries, and shows one only when its home has just agreed.
final class VisitorService: Sendable {
    let visitors: PatientRecordStore<Visitor>
    let owner = Mutex(Owner())
    private let access: AccessControl
    private let queue: RetryQueue<Int>

    private static let expiryInterval = Duration.hours(1)
    private static let unknown = NodeError(
        .notFound, "no travel pass with this id is open here", hint: "enter the patient's code")

    init(_ context: NodeContext) {
        (access, visitors) = (context.access, PatientRecordStore(context))
        queue = RetryQueue("expire-visitors", context.services)
    }

    func ask<Answer: Decodable>(_ request: PassCall.Request, _ visitor: Visitor, as caller: Caller)
        async throws -> Answer
    {
        let call = PassCall(
            code: visitor.code, person: caller.person, isNurse: !caller.holds(.practitioner),
            request: request)
        return try await access.services[BridgeCalls.self]
            .ask(visitor.home.id, in: visitor.home.network, PassCall.name, call)
    }

    /// Checks a code, and makes the empty record that its home can recall.
    func admit(_ typed: String, as caller: Caller) async throws -> Identifier {
        let code = typed.lowercased().filter { !$0.isWhitespace }
        let homes = try ForeignMember.all(access.state)
            .filter { code.hasPrefix(TravelPass.codePrefix($0.network, $0.id)) }
        guard homes.count == 1, let home = homes.first else {
            throw NodeError(
                .notFound, "this code is not from a member of a bridged network",
                hint: "check the code, and that the bridge is open")
        }
        let untilMs: UInt64 = try await ask(
            .check, Visitor(code: code, home: home, untilMs: 0), as: caller)
        let visitor = Visitor(code: code, home: home, untilMs: untilMs)
        try await visitors.update(visitor.filing.name) { $0 == nil ? visitor : nil }
        queue.add(0, after: Self.expiryInterval)
        return visitor.id
    }

    func entry(_ id: String) async throws -> PatientRecordStore<Visitor>.Entry {
        guard let entry = try await visitors.get(id) else { throw Self.unknown }
        return entry
    }

    /// The visitor with their current summary. Their home has audited the read.
    func read(_ entry: PatientRecordStore<Visitor>.Entry, as caller: Caller) async throws
        -> (Visitor, SummaryExtract)
    {
        var visitor = entry.value
        let answer: PassCall.Summary = try await ask(
            .summary(copy: entry.row.record, fingerprint: visitor.summary?.fingerprint), visitor,
            as: caller)
        if let changed = answer.changed { (visitor.summary, visitor.proven) = (changed, []) }
        guard let summary = visitor.summary else { throw Self.unknown }
        let resources = try summary.resources()
        var open = summary.entries.filter { !visitor.proven.contains($0.reference) }[...]
        while !open.isEmpty {
            let proofs: [Data]
            do {
                proofs = try await ask(.proofs(open.map(\.record)), visitor, as: caller)
            } catch let error as NodeError where error.code == .unavailable {
                // Care does not wait for a final checkpoint. The rest is shown as unproven.
                break
            }
            for (item, proof) in zip(open, proofs) where !proof.isEmpty {
                let content = try content(of: proof, item.record, from: visitor.home)
                if let resource = resources[item.reference],
                    try SummaryExtract.entry(resource, matches: content)
                {
                    visitor.proven.insert(item.reference)
                }
            }
            open = open.dropFirst(max(proofs.count, 1))
        }
        if answer.changed != nil || visitor.proven != entry.value.proven {
            try await visitors.update(visitor.filing.name) { _ in
                // A recall may have overtaken the answer.
                guard try await self.entry(visitor.filing.name).row.record == entry.row.record
                else { throw Self.unknown }
                return visitor
            }
        }
        return (visitor, summary)
    }

    /// What a valid proof shows of a record.
    func content(of proof: Data, _ record: Identifier, from home: ForeignMember) throws -> [UInt8] {
        let verifier = ProofVerifier(trust: try home.trust(access.state))
        guard let report = try? verifier.verify([UInt8](proof)), let content = report.content,
            report.network == "\(home.network)", report.record == "\(record)"
        else {
            throw NodeError(
                .conflict, "\(home.name) sent no proof that the bridge's keys confirm",
                hint: "try again; if it fails again, tell your administrator")
        }
        return content
    }
}

extension VisitorService: BridgeCallHandler {
    func outlastsBridge(_ name: String) -> Bool { name == RecallCall.name }

    func answer(_ call: BridgeCall) async throws -> (any Encodable)? {
        guard call.name == RecallCall.name else { return nil }
        let recall = try call.question(as: RecallCall.self)
        if try await visitors.get("\(recall.visitor)")?.value.home.made(call) == true {
            try await visitors.remove("\(recall.visitor)")
        }
        guard NodeRecords.id(from: recall.record) == recall.record,
            let erasure = try access.state.erasure(of: recall.record)
        else { throw NodeError(.unavailable, "the copy abroad is not erased yet") }
        return Data(try await owner.withLock { $0 }.require().certificates.certificate(erasure))
    }
}

/// A copy ends with its pass, even if its home is never heard from again.
extension VisitorService: PrimaryWorker {
    func run(_ environment: WorkerEnvironment) async {
        await queue.run(startingWith: [0]) { _ in
            for row in try visitors.rows(withKey: nil) {
                queue.add(0, after: Self.expiryInterval)
                for entry in try await visitors.open([row])
                where entry.value.untilMs <= access.clock() {
                    try await visitors.remove(entry.value.filing.name)
                }
            }
        }
    }
}
