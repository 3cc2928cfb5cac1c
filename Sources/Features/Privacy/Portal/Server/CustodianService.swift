import AuditReports
package import CairnKit
import Consent
import FoundationEssentials

/// Answers the home members of this member's patients.
///
/// A member's word alone gets it nothing. It reads rules and the access log only while the
/// patient's `PortalConsent` to it is in force, and every change needs the patient's signature: by
/// a key at their home member if they have a `LinkedAccount`, or else by their own key here.
final class CustodianService: MemberCallHandler, ClosableService {
    private let handlers = Mutex<Handlers?>(nil)

    func attach(_ handlers: Handlers) { self.handlers.withLock { $0 = handlers } }

    /// The handlers refer to the node, which owns this service.
    func close() { handlers.withLock { $0 = nil } }

    func answer(_ call: MemberCall) async throws -> (any Encodable)? {
        guard let name = PortalCall(rawValue: call.name), name != .sharedRequest
        else { return nil }
        guard let handlers = handlers.withLock({ $0 }) else {
            throw NodeError(.unavailable, "the other member's node is starting")
        }
        let custodian = Custodian(node: handlers.node, home: call.member)
        return switch name {
        case .connect: try await custodian.connect(call.question())
        case .rules: try await custodian.rules(call.question())
        case .accessLog: try await custodian.accessLog(call.question(), handlers)
        case .thirdParties: try await custodian.thirdParties(call.question())
        case .prepare: try await custodian.prepare(call.question())
        case .submit: try await custodian.submit(call.question())
        case .stolen: try await custodian.endConsents(signedBy: call.question())
        case .sharedRequest: nil
        }
    }
}

extension Accounts {
    /// The account here that a connection opens to its home member; `nil` once it has ended.
    package func account(connectedBy connection: Digest, to home: Identifier) throws -> Account? {
        do {
            return try Custodian(node: node, home: home).grant("\(connection)").account
        } catch let error as NodeError where error.code == .forbidden {
            return nil
        }
    }

    /// Connects a `LinkedAccount` that staff have just activated. Its holder signed for this when
    /// they accepted the invitation.
    package func connect(linkedBy key: Digest) async throws {
        guard let link = try await node.linkedAccounts.account(withKey: key),
            let home = try node.people.person(link.homePerson)?.member
        else { return }
        try await Custodian(node: node, home: home).connect(link)
    }
}

extension AccessControl {
    /// The terms of a connection to `home` that is in force, and its signer's view of the records.
    package func connection(_ id: Digest, to home: Identifier) throws
        -> (terms: WireShareTerms, reader: RecordReader)?
    {
        guard let basis = try state.basis(id), !basis.isOver(atMs: clock()),
            basis.opened.fromMs <= clock(), Identifier(basis.custodian) == member,
            Identifier(basis.opened.grantee) == home,
            let terms = try consents.keystore.shareTerms(basis.opened.terms),
            terms.portalToken != nil, let person = Identifier(basis.opener),
            let reader = try listener(person, .patrqt)
        else { return nil }
        return (terms, reader)
    }
}

/// This member, answering one call.
private struct Custodian {
    let node: CairnNode
    /// The member that asks.
    let home: Identifier

    private var accounts: Accounts { Accounts(node: node) }
    private var access: AccessControl { node.access }
    private var links: LinkedAccounts { node.linkedAccounts }

    /// What a connection opens.
    struct Grant {
        let id: Digest
        let account: Account
        /// The same human at the home member.
        let alias: Identifier?
        let reader: RecordReader
    }

    func grant(_ connection: String) throws -> Grant {
        guard let id = Digest(hex: connection),
            let (terms, reader) = try access.connection(id, to: home),
            let account = try accounts.all(of: reader.request.caller).first(where: { account in
                try ([account.row] + node.records.index.merged(with: account.row).map(\.row))
                    .contains { $0.record == Identifier(terms.patient) }
            })
        else {
            throw NodeError(
                .forbidden, "this account is not connected to the other member",
                hint: "connect it again under Sharing")
        }
        return Grant(
            id: id, account: account, alias: Identifier(terms.provision.person), reader: reader)
    }

    func rules(_ connection: String) async throws -> [PortalCall.Rule] {
        let grant = try grant(connection)
        let rules = try await accounts.rules(of: grant.account, grant.reader)
        try await grant.reader.trail.settle(grant.reader.request)
        return rules.filter { $0.id != connection }
    }

    func accessLog(_ connection: String, _ handlers: Handlers) async throws -> PortalCall.Accesses {
        let grant = try grant(connection)
        return try await PortalCall.Accesses(
            of: grant.account, for: grant.reader.request, alias: grant.alias, connection: grant.id,
            handlers)
    }

    func thirdParties(_ connection: String) async throws -> [Identifier] {
        let grant = try grant(connection)
        let subjects = try grant.reader.combined(grant.account.row.record).subjects
        let found = try ["Observation", "DiagnosticReport", "MedicationDispense"].flatMap { type in
            let query = IndexQuery(type: type, clauses: [.subject(anyOf: subjects)], limit: .max)
            return try node.records.index.rows(query, in: grant.reader.scope)
        }
        try await grant.reader.trail.settle(grant.reader.request)
        let shares = Set(found.compactMap(\.data.share)).compactMap(access.shares.share)
        return Set(shares.compactMap { Identifier($0.custodian) }).subtracting([home]).sorted()
    }

    func prepare(_ drafting: PortalCall.Drafting) async throws -> PortalCall.Prepared {
        let grant = try grant(drafting.connection)
        guard let document = try? JSONDocument(input: [UInt8](drafting.consent)) else {
            throw NodeError(.badRequest, "the body is not valid JSON", hint: "send a FHIR Consent")
        }
        let draft = try ConsentDocument.read(document.root) { _ in nil }.draft
        guard draft.patientsRecords.isEmpty, draft.contexts.isEmpty, draft.exceptedContexts.isEmpty
        else {
            throw NodeError(
                .unprocessable, "a rule for another member's records cannot name single records",
                hint: "log in at that member for such a rule")
        }
        try access.requireRoom(forQuestionOf: grant.reader.request.caller)
        let account = grant.account
        let prepared = try await access.consents.prepare(
            draft, of: account.row.fhirID, by: account.person)
        return PortalCall.Prepared(
            person: account.person, commands: [Hex.encode(Wire.encode(prepared.command))])
    }

    /// Prepares a consent for each of the asker's Patients that is not connected yet.
    func connect(_ question: PortalCall.Connecting) async throws -> PortalCall.Prepared {
        let signer = try ownKeyHolder(question)
        guard let token = Digest(hex: question.token) else {
            throw NodeError(.badRequest, "the connection's token is malformed")
        }
        let linked = try await links.accounts(of: question.person, at: home)
        let callers = try linked.compactMap(caller) + [signer].compactMap(\.self)
        guard let first = callers.first else { throw Self.needsInvitation }
        try access.requireRoom(forQuestionOf: first)
        var found = try linked.filter { $0.token == token }.compactMap(account)
        for caller in callers where found.isEmpty {
            if let ward = question.ward {
                found = [try await accounts.account(of: caller, ward: ward)].compactMap(\.self)
            } else {
                found = try accounts.all(of: caller).filter { !$0.isWard }
            }
        }
        guard let person = found.first?.person else {
            throw NodeError(
                .notFound, translatable("this provider has not opened these records to you"),
                hint: translatable("ask its front desk for an invitation, and enter the code"))
        }
        var commands: [String] = []
        for account in found where account.person == person {
            guard let basis = try await consent(of: account, for: question.person, token)
            else { continue }
            commands.append(Hex.encode(Wire.encode(basis)))
        }
        return PortalCall.Prepared(person: person, commands: commands)
    }

    func connect(_ link: LinkedAccount) async throws {
        guard let account = try account(link),
            let basis = try await consent(of: account, for: link.homePerson, link.token)
        else { return }
        try await submit(.open(basis), as: link)
    }

    private static let needsInvitation = NodeError(
        .forbidden, translatable("this provider does not know your account yet"),
        hint: translatable("ask its front desk for an invitation, and enter the code"))

    /// The person here whose own key made the proof.
    private func ownKeyHolder(_ question: PortalCall.Connecting) throws -> Caller? {
        guard !question.proof.isEmpty else { return nil }
        let challenge = PortalCall.challenge(custodian: access.member, homePerson: question.person)
        return try access.patient(
            who: EStamp(proof: question.proof), of: challenge, at: access.member)
    }

    private func caller(_ link: LinkedAccount) throws -> Caller? {
        try access.listener(link.person, .patrqt)?.request.caller
    }

    /// The chart for which a link was made, unless staff have ended that access.
    private func account(_ link: LinkedAccount) throws -> Account? {
        try caller(link).flatMap {
            try accounts.all(of: $0).first { $0.row.record == link.patient }
        }
    }

    /// `nil` if the account is connected already.
    private func consent(of account: Account, for homePerson: Identifier, _ token: Digest)
        async throws -> WireOpenBasis?
    {
        try await access.consents.prepareConnection(
            PortalConsent.draft(home: home, person: homePerson, token: token), of: account.row,
            by: account.person)?.command
    }

    /// Submits a consent command that a patient signed, as if they had sent it themselves.
    func submit(_ bytes: Data) async throws -> String {
        let act = try CollectedAct(file: [UInt8](bytes))
        guard act.intent.contract == Contracts.Name.basis.rawValue, act.stamps.count == 1,
            let stamp = act.stamps.first
        else { throw NodeError(.forbidden, "only a patient's own consent commands are relayed") }
        if let own = try access.patient(who: stamp, of: act.id, at: access.member),
            own.person == act.intent.author
        {
            try await submit(act.intentBytes, stamp, by: own)
        } else if let signer = try access.patient(who: stamp, of: act.id, at: home),
            let link = try await links.accounts(of: signer.person, at: home)
                .first(where: { $0.person == act.intent.author })
        {
            try await links.keep(stamp, on: act, in: link)
            try await submit(act.intentBytes, as: link)
        } else {
            throw NodeError(
                .forbidden, translatable("this provider does not accept this passkey"),
                hint: translatable(
                    "ask its front desk to restore your access, and enter the code under Sharing"))
        }
        return "\(act.id)"
    }

    /// Ends the consents that a stolen key of the home member signed; returns their number.
    func endConsents(signedBy key: Digest) async throws -> Int {
        guard let entry = try access.state.keyState(key), entry.revoked,
            let person = Identifier(entry.person)
        else { throw NodeError(.conflict, "the key is not revoked yet", hint: "try again") }
        var count = 0
        for link in try await links.accounts(of: person, at: home) {
            for signature in link.signatures where try EStamp(proof: signature.stamp).key == key {
                guard
                    try access.state.basis(signature.consent)?.isOver(atMs: access.clock()) == false
                else { continue }
                try await submit(.end(signature.consent, reason: "stolen-key"), as: link)
                count += 1
            }
        }
        return count
    }

    private func submit(_ command: ConsentContractCommand, as link: LinkedAccount) async throws {
        let wallet = try Wallet(
            network: node.identity.genesis.digest, person: link.person, member: access.member,
            label: "linked", server: nil, keys: [link.key])
        let intent = StampedIntent.intent(
            contract: Contracts.Name.basis.rawValue, command: command.bytes,
            channel: CairnNode.channel, wallet: wallet,
            nowMs: max(access.clock(), node.engine.head.tip.timeMs), nonce: .random())
        try await submit(intent.bytes, as: link)
    }

    private func submit(_ intent: [UInt8], as link: LinkedAccount) async throws {
        let id = Intent.id(of: intent)
        let stamp = try link.key.stamp(intent: id, purpose: .author)
        guard let caller = try access.patient(who: stamp, of: id, at: access.member) else {
            throw Self.needsInvitation
        }
        try await submit(intent, stamp, by: caller)
    }

    private func submit(_ intent: [UInt8], _ stamp: EStamp, by caller: Caller) async throws {
        let item = SubmittedItem(
            intentBytes: intent, stamps: [stamp], contents: [], idempotencyKey: nil)
        let reader = try access.listener(caller.person, .patrqt)
        for result in await node.submit([item], caller: caller, reader: reader) {
            if let reason = try result.get().receipt.refused {
                throw NodeError(.refusedByLedger, "the ledger refused the change: \(reason)")
            }
        }
    }
}
