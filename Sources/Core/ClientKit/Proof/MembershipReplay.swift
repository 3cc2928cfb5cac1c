import Contracts
import LedgerCore

/// Who the members, nodes and people are: the genesis, then each membership transaction, applied by
/// the ledger's own contracts.
struct MembershipReplay {
    private let network: Digest
    private let channel: String
    private let log: ProvenLog
    private(set) var state: StateOverlay
    private var accepted = Set<Digest>()
    private var timeMs: UInt64
    /// Activations that are yet to come, in the order of the log.
    private var activations: ArraySlice<ActivationSeal>
    /// A lower bound on the height of the next transaction.
    private var height: UInt64 = 1

    init(
        _ genesis: Genesis, channel: WireChannelDescription, _ log: ProvenLog,
        activations: [ActivationSeal], contracts: ContractRegistry
    ) throws(ProofRefusal) {
        network = genesis.digest
        self.channel = channel.name
        self.log = log
        self.activations = activations[...]
        state = StateOverlay(emptyWith: contracts).replayingMembership()
        timeMs = genesis.body.createdMs
        do {
            try Directory.found(genesis, channel: channel.name, state: &state)
        } catch let lacked as LackedVersion {
            throw ProofRefusal(.versionUnknown, lacked.message)
        } catch {
            throw ProofRefusal(.genesisInvalid, "the contracts refuse the genesis")
        }
    }

    /// Replays the membership transactions in log order, and the subject (the proven transaction),
    /// if any, at its position among them.
    ///
    /// - Parameter seal: the header leaf of the subject's block; `nil` without a subject.
    mutating func run(
        _ proof: WireProof, _ seal: SubjectSeal?
    ) throws(ProofRefusal) -> ProvenSubject? {
        if let seal, !seal.transactions.contains(proof.subject.leaf) {
            throw ProofRefusal(.sealInvalid, "the proven transaction is not in the given block")
        }
        var next: UInt64 = 1
        var seen = Set<UInt64>()
        var subject: ProvenSubject?
        for index in proof.membership.indices {
            let proven = proof.membership[index]
            guard seen.insert(proven.leaf).inserted,
                seal == nil || proven.leaf != proof.subject.leaf
            else {
                throw ProofRefusal(.leafRepeated, "log leaf \(proven.leaf) appears twice")
            }
            guard proven.leaf >= next else {
                throw ProofRefusal(.membershipInvalid, "membership transactions are out of order")
            }
            if let seal, subject == nil, proven.leaf > proof.subject.leaf {
                subject = try self.subject(proof, seal)
            }
            try membership(proven, number: index + 1, seal)
            // The leaf was just verified to be in the log, so this cannot overflow.
            next = proven.leaf + 1
        }
        if let seal, subject == nil { subject = try self.subject(proof, seal) }
        try activate(before: log.size)
        return subject
    }

    /// Applies the activation pending for `height`, if any. For callers that see every block.
    mutating func begin(height: UInt64) throws(ProofRefusal) {
        ContractVersions.noteReplayed(height: height, state)
        if height > 0, try applyActivation(at: height) { self.height = height }
    }

    /// Returns false if no activation is pending for `height`.
    private mutating func applyActivation(at height: UInt64) throws(ProofRefusal) -> Bool {
        do {
            guard try ContractVersions.isPending(at: height, state) else { return false }
            try ContractVersions.begin(height: height, state: &state)
            return true
        } catch let lacked as LackedVersion {
            throw ProofRefusal(.versionUnknown, lacked.message)
        } catch {
            throw ProofRefusal(.activationInvalid, "an activation cannot be applied")
        }
    }

    /// Applies the activations whose block begins before `leaf`. Each must be pending for that
    /// height.
    private mutating func activate(before leaf: UInt64) throws(ProofRefusal) {
        while let next = activations.first, next.leaf < leaf {
            activations.removeFirst()
            guard try applyActivation(at: next.height) else {
                throw ProofRefusal(
                    .activationInvalid, "no activation is pending for height \(next.height)")
            }
            height = max(height, next.height)
        }
    }

    /// A node in the replayed state, even if retired.
    func node(_ id: Identifier) -> WireNodeDescription? {
        (try? state.value(.node(id), as: WireNodeState.self))?.description_p
    }

    /// A key in the replayed state, even if revoked.
    func key(_ id: Digest) -> PublicKey? {
        (try? state.value(.key(id), as: WireKeyState.self)).flatMap { try? PublicKey($0.key) }
    }

    /// A member in the replayed state.
    func member(_ id: Identifier) -> WireMemberDescription? {
        (try? state.value(.member(id), as: WireMemberState.self))?.description_p
    }

    private mutating func membership(
        _ proven: WireProvenTransaction, number: Int, _ seal: SubjectSeal?
    ) throws(ProofRefusal) {
        let what = "membership transaction \(number)"
        try activate(before: proven.leaf)
        guard let transaction = try? UnverifiedTransaction(bytes: [UInt8](proven.transaction))
        else { throw ProofRefusal(.membershipInvalid, "\(what) is malformed") }
        let stamped = try stamped(transaction, proven, what: what, refusal: .membershipInvalid)
        try place(transaction, proven, what: what)
        let contract = transaction.intent.contract
        let kinds: [Contracts.Name] = [.members, .people, .approvals]
        guard kinds.contains(where: { $0.rawValue == contract }) else {
            throw ProofRefusal(.membershipInvalid, "\(what) does not affect membership")
        }
        // The proof lacks the block's time, so use the earliest possible one.
        timeMs = max(timeMs, transaction.intent.notBeforeMs)
        if let seal, proven.leaf < seal.leaf, timeMs > seal.header.timeMs {
            throw ProofRefusal(.membershipInvalid, "\(what) is newer than the block after it")
        }
        try apply(stamped, what: what, refusal: .membershipInvalid)
    }

    private mutating func subject(
        _ proof: WireProof, _ seal: SubjectSeal
    ) throws(ProofRefusal) -> ProvenSubject {
        try activate(before: proof.subject.leaf)
        let what = "the proven transaction"
        guard
            let transaction = try? UnverifiedTransaction(bytes: [UInt8](proof.subject.transaction))
        else { throw ProofRefusal(.subjectInvalid, "\(what) is malformed") }
        let member = try author(of: transaction)
        let stamped = try stamped(
            transaction, proof.subject, what: what, refusal: .subjectRefused)
        try place(transaction, proof.subject, what: what)
        let subject = try ProvenSubject(transaction, proof, seal)
        guard seal.header.timeMs >= timeMs else {
            throw ProofRefusal(.sealInvalid, "the block is older than the preceding transactions")
        }
        timeMs = seal.header.timeMs
        // Assume that the earlier versions exist, which this proof does not cover, so that the
        // contract can check author, signatures and window.
        var assumed = state
        for (record, version) in subject.earlier {
            var entry = WireRecordState()
            entry.custodian = member.bytes.field
            entry.version = version
            assumed.set(.record(record), entry)
        }
        swap(&assumed, &state)
        defer { swap(&assumed, &state) }
        try apply(stamped, what: what, refusal: .subjectRefused)
        return subject.written(
            at: member, signers: transaction.stamps.map { holder($0.key) },
            hops: hops(of: transaction), releaser: try? Deferrals.releaser(of: transaction, state))
    }

    /// The member of the subject's author. Throws if another person's key signed as author.
    private func author(of transaction: UnverifiedTransaction) throws(ProofRefusal) -> Identifier {
        let author = transaction.intent.author
        let person = try? state.value(.person(author), as: WirePersonState.self)
        guard let person, let member = Identifier(person.member) else {
            throw ProofRefusal(.subjectRefused, "the author is unknown at that position in the log")
        }
        for stamp in transaction.stamps where stamp.purpose == .author {
            guard let key = try? state.value(.key(stamp.key), as: WireKeyState.self) else {
                continue
            }
            guard Identifier(key.person) == author else {
                throw ProofRefusal(
                    .authorSwapped,
                    "the transaction names \(author) as author, but another person signed it")
            }
        }
        return member
    }

    /// The hand-overs of a chain that the contract has accepted, with the keys' owners at that
    /// point.
    private func hops(of transaction: UnverifiedTransaction) -> [ProofReport.Hop] {
        // Version 1 refused hand-overs and ignored the links between signatures.
        guard transaction.intent.contractVersion > 1,
            let chain = try? HandOverChain(transaction.stamps)
        else { return [] }
        return chain.hops.map { ProofReport.Hop(from: holder($0.from), to: holder($0.to)) }
    }

    /// Whose key it is, and which member vouches for that.
    private func holder(_ key: Digest) -> ProofReport.Holder {
        let entry = try? state.value(.key(key), as: WireKeyState.self)
        let person = entry.flatMap { Identifier($0.person) }
        let node = entry.flatMap { Identifier($0.node) }
        let known = person.flatMap { try? state.value(.person($0), as: WirePersonState.self) }
        let member =
            known.flatMap { Identifier($0.member) }
            ?? node.flatMap { self.node($0) }.flatMap { Identifier($0.member) }
        return ProofReport.Holder(
            person: person?.description ?? "", node: node?.description ?? "",
            member: member?.description ?? "",
            memberName: member.flatMap { self.member($0) }?.name ?? "",
            roles: known?.roles ?? [], key: key.description)
    }

    /// A transaction with verified signatures, and the node that submitted it.
    private struct Stamped {
        let verified: VerifiedTransaction
        let node: Identifier
    }

    /// Verifies people's signatures, then the node's. A change thus fails the first signature that
    /// covers it, whether or not the transaction is in the log.
    private func stamped(
        _ transaction: UnverifiedTransaction, _ proven: WireProvenTransaction, what: String,
        refusal: ProofRefusal.Reason
    ) throws(ProofRefusal) -> Stamped {
        let verified: VerifiedTransaction
        do {
            verified = try transaction.verified { id in
                guard let entry = try state.value(.key(id), as: WireKeyState.self) else {
                    return nil
                }
                let key = try PublicKey(entry.key)
                return (key, try ParsedKey(key))
            }
        } catch let problem as StampProblem where refusal == .subjectRefused {
            throw ProofRefusal(problem)
        } catch {
            throw ProofRefusal(refusal, "\(what) has an invalid signature")
        }
        return Stamped(
            verified: verified, node: try checkSubmission(transaction, proven, what: what))
    }

    /// Throws unless the transaction is in the log at the stated leaf.
    private func place(
        _ transaction: UnverifiedTransaction, _ proven: WireProvenTransaction, what: String
    ) throws(ProofRefusal) {
        let path = try ProvenLog.path(proven.path)
        try log.check(
            transaction.digest, at: proven.leaf, path: path, what: what, otherwise: .notInLog)
    }

    /// Runs the contract.
    private mutating func apply(
        _ stamped: Stamped, what: String, refusal: ProofRefusal.Reason
    ) throws(ProofRefusal) {
        let transaction = stamped.verified.transaction
        let context = BlockContext(
            network: network, channel: channel, height: height, timeMs: timeMs)
        do {
            let accepted = accepted
            try Proposals.drop(timeMs: timeMs, state: &state)
            try Contracts.apply(
                stamped.verified, submittedBy: stamped.node, in: context, state: &state,
                isDuplicate: { accepted.contains($0) })
            self.accepted.insert(transaction.id)
        } catch let no as Refusal {
            if refusal == .subjectRefused, let fault = handOverFault(no, transaction) {
                throw fault
            }
            throw ProofRefusal(refusal, "\(what) is refused: \(no.reason.rawValue)")
        } catch {
            throw ProofRefusal(refusal, "\(what) cannot be executed")
        }
    }

    /// Describes the invalid hand-over; `nil` if the contract refused for another reason.
    private func handOverFault(
        _ no: Refusal, _ transaction: UnverifiedTransaction
    ) -> ProofRefusal? {
        guard let kind = HandOverChain.Fault.Kind(rawValue: no.reason.rawValue),
            let reason = ProofRefusal.Reason(rawValue: kind.rawValue)
        else { return nil }
        var place = transaction.stamps.firstIndex { $0.purpose == .handOver } ?? 0
        do throws(HandOverChain.Fault) {
            _ = try HandOverChain(transaction.stamps)
        } catch {
            place = error.stamp
        }
        let stamp = transaction.stamps[place]
        let words = stamp.purpose == .accept ? "acceptance" : "hand-over"
        return ProofRefusal(
            reason,
            "signature \(place + 1), the \(words) by \(holder(stamp.key).words), \(kind.words)")
    }

    /// Verifies the node's signature over the Merkle root of its submission.
    private func checkSubmission(
        _ transaction: UnverifiedTransaction, _ proven: WireProvenTransaction, what: String
    ) throws(ProofRefusal) -> Identifier {
        let refusal = ProofRefusal(.submissionStamp, "the node's signature on \(what) is invalid")
        guard let node = Identifier(proven.node),
            let entry = try? state.value(.node(node), as: WireNodeState.self), !entry.retired
        else { throw refusal }
        let path = try ProvenLog.path(proven.submissionPath)
        let root = MerkleTree.root(
            leaf: transaction.digest, index: UInt64(proven.submissionIndex),
            size: UInt64(proven.submissionSize), path: path)
        guard let root else { throw refusal }
        let message = Submission.message(
            network: network, node: node, root: root, count: Int(proven.submissionSize))
        let holds = entry.stampKeys.contains { wire in
            let key = (try? PublicKey(wire)).flatMap { try? ParsedKey($0) }
            return key?.verifies([UInt8](proven.submissionSignature), over: message) ?? false
        }
        guard holds else { throw refusal }
        return node
    }
}

extension MembershipReplay {
    /// Replays one membership transaction of a snapshot, which is known to lie in the log; its
    /// block's time is known, too.
    mutating func replay(
        _ membership: SnapshotBlock.Membership, blockTimeMs: UInt64
    ) throws(ProofRefusal) {
        let submission = membership.submission
        let tree = MerkleTree(leaves: submission.transactions.map(\.digest))
        var proven = WireProvenTransaction()
        proven.node = submission.node.bytes.field
        proven.submissionIndex = UInt32(membership.index)
        proven.submissionSize = UInt32(submission.transactions.count)
        proven.submissionPath = tree.path(to: membership.index).map { $0.bytes.field }
        proven.submissionSignature = submission.signature.field
        proven.leaf = membership.leaf
        timeMs = blockTimeMs
        let what = "the membership transaction at \(membership.leaf)"
        let stamped = try stamped(
            membership.transaction, proven, what: what, refusal: .membershipInvalid)
        try apply(stamped, what: what, refusal: .membershipInvalid)
    }
}
