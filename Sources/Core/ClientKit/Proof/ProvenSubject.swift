import CivilTime
import Contracts
import FHIR
import LedgerCore

/// The records transaction that a proof is about, and the write that it names.
struct ProvenSubject {
    private let transaction: UnverifiedTransaction
    private let write: RecordsCommand.Write
    private let satisfiedBy: Identifier?
    private let header: Header
    private var member: Identifier?
    private var signers: [ProofReport.Holder] = []
    private var hops: [ProofReport.Hop] = []
    private var releaser: Identifier?
    /// Records that must have been there already, and their versions then.
    let earlier: [(Identifier, UInt32)]

    init(
        _ transaction: UnverifiedTransaction, _ proof: WireProof, _ seal: SubjectSeal
    ) throws(ProofRefusal) {
        guard transaction.intent.contract == Contracts.Name.records.rawValue,
            let writes = try? RecordsCommand.writes(transaction.intent.command),
            transaction.attachment.writes.count == writes.count
        else { throw ProofRefusal(.subjectInvalid, "the proven transaction writes no record") }
        guard Int(proof.write) < writes.count else {
            throw ProofRefusal(.writeMissing, "the proven transaction has no write \(proof.write)")
        }
        self.transaction = transaction
        write = writes[Int(proof.write)]
        guard Identifier(proof.record) == write.record else {
            throw ProofRefusal(.writeMissing, "the write is not for the named record")
        }
        satisfiedBy = transaction.attachment.writes[Int(proof.write)].satisfiedBy
        header = seal.header
        let created = Set(writes.filter { $0.previous == 0 }.map(\.record))
        var earlier = [(Identifier, UInt32)]()
        for (write, attachment) in zip(writes, transaction.attachment.writes) {
            if let existing = attachment.satisfiedBy {
                if !created.contains(existing) { earlier.append((existing, 1)) }
            } else if write.previous > 0 {
                earlier.append((write.record, write.previous))
            }
        }
        self.earlier = earlier
    }

    /// - Parameter signers: the owner of each signature's key, in order.
    func written(
        at member: Identifier, signers: [ProofReport.Holder], hops: [ProofReport.Hop],
        releaser: Identifier?
    ) -> ProvenSubject {
        var subject = self
        subject.member = member
        subject.signers = signers
        subject.hops = hops
        subject.releaser = releaser
        return subject
    }

    /// Adds to the report what was written, by whom and when.
    func describe(into report: inout ProofReport) throws(ProofRefusal) {
        let (version, overflow) = write.previous.addingReportingOverflow(1)
        guard !overflow else { throw ProofRefusal(.subjectInvalid, "the version is too large") }
        report.transaction = transaction.id.description
        report.record = (satisfiedBy ?? write.record).description
        report.version = satisfiedBy == nil ? version : 0
        report.author = transaction.intent.author.description
        report.member = member?.description ?? ""
        report.height = header.height
        report.timeMs = header.timeMs
        let state = satisfiedBy == nil ? "version \(version)" : "already existed"
        report.add("record", "\(report.record), \(state)")
        let onBehalf = transaction.stamps.contains { $0.purpose == .onBehalf }
        report.add(
            "author", "\(report.author), \(onBehalf ? "signed by the node" : "own signature")")
        report.signers = zip(transaction.stamps, signers).map {
            ProofReport.Signer(purpose: $0.purpose, holder: $1)
        }
        for signer in report.signers { report.add("stamp", signer.words) }
        report.hops = hops
        for hop in hops {
            report.add("hand-over", "from \(hop.from.words), to \(hop.to.words): accepted")
        }
        guard let deferral = transaction.deferral else { return }
        report.claimedMs = deferral.claimedMs
        report.add(
            "deferred",
            "the node claims \(Self.text(deferral.claimedMs)); "
                + "the ledger accepted it at \(Self.text(header.timeMs))")
        report.releasedBy = releaser?.description
        if let releaser { report.add("release", "by privacy officer \(releaser)") }
    }

    private static func text(_ timeMs: UInt64) -> String {
        let time = CivilDateTime(ms: Int64(min(timeMs, Genesis.timeMsMax)))
        return "\(time.date)T\(time.clock)Z"
    }

    /// Whether the content that the proof brings is what was committed to.
    func checkOpening(_ proof: WireProof, report: inout ProofReport) throws(ProofRefusal) {
        guard proof.hasOpening else {
            report.add("content", "not in the proof")
            return
        }
        let content = [UInt8](proof.opening.content)
        guard let secret = Digest(proof.opening.secret),
            write.commitment.opens(
                content, secret: secret, elements: { ElementLines.visit(content, $0) })
        else {
            throw ProofRefusal(.openingMismatch, "the content does not match the commitment")
        }
        report.content = content
        report.add("content", "\(content.count) bytes, matches the commitment")
    }
}
