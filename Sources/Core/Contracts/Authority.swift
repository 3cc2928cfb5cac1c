package import LedgerCore

/// The parties to a transaction: the author, the submitting node and the signers.
package struct Authority {
    package let author: Identifier
    package let member: Identifier
    package let node: Identifier
    package let signers: [SignaturePolicy.Signer]
    /// The keys that stamped.
    let keys: [Digest]
    /// The last receiver in the hand-over chain, if any.
    var holder: Identifier?
    /// The earliest intent window start at which all signing keys are valid, in ms since 1970.
    private(set) var keysFromMs: UInt64 = 0
    /// The encrypted id of the patient or guardian in whose place the node signed.
    private var sealedPerson: [UInt8]?

    /// Whether the signer is sealed. `author` is then a one-off id, which names nobody.
    package var isSealed: Bool { sealedPerson != nil }
    /// What a state entry keeps of the signer: the author's id, or the sealed one.
    package var signerBytes: [UInt8] { sealedPerson ?? author.bytes }

    /// The authority of people whose stamps were collected.
    init(
        author: Identifier, member: Identifier, node: Identifier,
        signers: [SignaturePolicy.Signer], keys: [Digest]
    ) {
        self.author = author
        self.member = member
        self.node = node
        self.signers = signers
        self.keys = keys
    }

    init(
        _ transaction: UnverifiedTransaction, submittedBy node: Identifier,
        contract: Contracts.Name, state: StateOverlay
    ) throws {
        guard let submitter = try state.value(.node(node), as: WireNodeState.self),
            !submitter.retired, let nodeMember = Identifier(submitter.description_p.member),
            try state.takesPart(nodeMember)
        else { throw Refusal(.unknownNode) }
        let author = transaction.intent.author
        if let sealed = transaction.attachment.sealedSigner {
            let roles =
                try state.contracts[contract]?.patientRoles(
                    for: transaction.intent.command, at: nodeMember, state) ?? []
            guard author == node, !roles.isEmpty,
                let oneOff = Identifier(transaction.id.bytes.prefix(Identifier.size))
            else { throw Refusal(.stampNotAllowed) }
            let own = try Authority(
                itself: node, submitter, of: nodeMember, transaction.stamps, state)
            let signer = SignaturePolicy.Signer(
                person: oneOff, member: nodeMember, roles: roles.map(\.rawValue))
            self = Authority(
                author: oneOff, member: nodeMember, node: node, signers: [signer], keys: own.keys)
            sealedPerson = sealed.person
            return
        }
        if author == node,
            try state.contracts[contract]?.admitsNodes == true
                || contract == .records && NodeRecords.areActive(state)
        {
            self = try Authority(
                itself: node, submitter, of: nodeMember, transaction.stamps, state)
            return
        }
        guard let person = try state.value(.person(author), as: WirePersonState.self),
            let member = Identifier(person.member)
        else { throw Refusal(.unknownAuthor) }
        guard member == nodeMember else { throw Refusal(.notCustodian) }
        self = try Authority(signersOf: transaction, at: member, node, contract, state)
    }

    /// The authority of a person of `member`, and of those who signed with them.
    private init(
        signersOf transaction: UnverifiedTransaction, at member: Identifier, _ node: Identifier,
        _ contract: Contracts.Name, _ state: StateOverlay
    ) throws {
        let author = transaction.intent.author
        let takesHandOvers = contract == .records && transaction.intent.contractVersion > 1
        var signers = [SignaturePolicy.Signer]()
        var authorSigned = false
        let releaser = try Deferrals.releaser(of: transaction, state)
        for stamp in transaction.stamps {
            guard let key = try state.value(.key(stamp.key), as: WireKeyState.self) else {
                throw Refusal(.stampInvalid)
            }
            let approvesDeferred = stamp.purpose == .approve && transaction.deferral != nil
            guard !key.revoked || releaser != nil && !approvesDeferred else {
                throw Refusal(.keyRevoked)
            }
            if !approvesDeferred { keysFromMs = max(keysFromMs, key.fromMs) }
            let signer: Identifier
            switch stamp.purpose {
            case .author:
                guard Identifier(key.person) == author else { throw Refusal(.stampInvalid) }
                signer = author
                authorSigned = true
            case .onBehalf:
                // A node may speak for people of its own member, on clinical writes and in an
                // emergency only.
                guard contract.admitsOnBehalf, transaction.attachment.onBehalf != nil,
                    Identifier(key.node) == node
                else { throw Refusal(.stampNotAllowed) }
                signer = author
                authorSigned = true
            case .approve:
                guard let approver = Identifier(key.person) else { throw Refusal(.stampInvalid) }
                // Only a release makes up for a role that a deferred write's author has lost.
                if approvesDeferred, approver != releaser { continue }
                signer = approver
            case .handOver, .accept:
                // Only people sign hand-overs and acceptances, and these are not approvals.
                guard takesHandOvers else { throw Refusal(.stampNotAllowed) }
                guard Identifier(key.person) != nil else { throw Refusal(.stampInvalid) }
                continue
            case .refuse:
                throw Refusal(.stampNotAllowed)
            }
            // Whoever stamps twice is still one person: no policy counts them as two.
            if let found = try Authority.signer(signer, state), !signers.contains(found) {
                signers.append(found)
            }
        }
        guard authorSigned else { throw Refusal(.stampMissing) }
        self.author = author
        self.member = member
        self.node = node
        self.signers = signers
        keys = transaction.stamps.map(\.key)
        if takesHandOvers {
            holder = try Authority.holder(transaction.stamps, author: author, state)
        }
    }

    /// The authority of a node that is the author and only signer. It holds no role.
    private init(
        itself node: Identifier, _ entry: WireNodeState, of member: Identifier,
        _ stamps: [EStamp], _ state: StateOverlay
    ) throws {
        guard stamps.count == 1, let stamp = stamps.first, stamp.purpose == .author else {
            throw Refusal(.stampNotAllowed)
        }
        guard let key = try state.value(.key(stamp.key), as: WireKeyState.self),
            Identifier(key.node) == node
        else { throw Refusal(.stampInvalid) }
        // A revoked key is accepted only while it is still among the node's signing keys.
        if key.revoked, !entry.stampKeys.contains(key.key), try ContractVersions.isStrict(state) {
            throw Refusal(.keyRevoked)
        }
        self.init(author: node, member: member, node: node, signers: [], keys: [stamp.key])
    }

    /// The last receiver in the hand-over chain; `nil` if there is no chain.
    private static func holder(
        _ stamps: [EStamp], author: Identifier, _ state: StateOverlay
    ) throws -> Identifier? {
        let chain: HandOverChain
        do throws(HandOverChain.Fault) {
            chain = try HandOverChain(stamps)
        } catch {
            throw Refusal(RefusalReason(error.kind))
        }
        guard let first = chain.hops.first, let last = chain.holder else { return nil }
        guard try person(of: first.from, state) == author else {
            throw Refusal(.handOverNotHolder)
        }
        return try person(of: last, state)
    }

    /// The person whose key it is; `nil` for a node's.
    private static func person(of key: Digest, _ state: StateOverlay) throws -> Identifier? {
        try state.value(.key(key), as: WireKeyState.self).flatMap { Identifier($0.person) }
    }

    /// A person as a signer, with current roles and attributes; `nil` if their member was removed.
    package static func signer(
        _ person: Identifier, _ state: StateOverlay, untilMs: UInt64 = 0
    ) throws -> SignaturePolicy.Signer? {
        guard let found = try state.value(.person(person), as: WirePersonState.self),
            let member = Identifier(found.member), try state.takesPart(member)
        else { return nil }
        let parameters = try state.value(.parameters, as: WireParameters.self)
        return SignaturePolicy.Signer(
            person: person, member: member,
            roles: parameters?.withPermissions(found.roles) ?? found.roles,
            attributes: try Vouching.attributes(of: found, state), untilMs: untilMs)
    }

    /// Refuses unless the signers satisfy `policy` at `member`.
    package func require(_ policy: SignaturePolicy, at member: Identifier) throws {
        guard policy.isMet(by: signers, at: member) else { throw Refusal(.policyNotMet) }
    }

    /// Refuses unless the signers satisfy what the command declares.
    func require(_ declared: DeclaredPolicy) throws {
        try require(declared.policy, at: declared.member)
    }
}

/// Whose stamps a command needs, and the member that it concerns.
struct DeclaredPolicy {
    let policy: SignaturePolicy
    let member: Identifier
}
