import AuditReports
package import CairnKit
import Consent
import FoundationEssentials

/// Answers the home members of this member's patients.
///
/// A member's word alone gets it nothing. It reads rules and the access log only while the
/// patient's `PortalConsent` to it is in force, and every change needs the patient's signature.
final class CustodianService: MemberCallHandler, ClosableService {
    private let handlers = Mutex<Handlers?>(nil)

    func attach(_ handlers: Handlers) { self.handlers.withLock { $0 = handlers } }

    /// The handlers refer to the node, which owns this service.
    func close() { handlers.withLock { $0 = nil } }

    func answer(_ call: MemberCall) async throws -> (any Encodable)? {
        guard let name = PortalCall(rawValue: call.name), name != .request, name != .sharedRequest
        else { return nil }
        guard let handlers = handlers.withLock({ $0 }) else {
            throw NodeError(.unavailable, "the other member's node is starting")
        }
        let custodian = Custodian(node: handlers.node, home: call.member)
        return switch name {
        case .connect: try await custodian.connect(call.question())
        case .rules: try await custodian.rules(call.question())
        case .accessLog: try await custodian.accessLog(call.question(), handlers)
        case .prepare: try await custodian.prepare(call.question())
        case .submit: try await custodian.submit(call.question())
        case .request, .sharedRequest: nil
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
}

/// This member, answering one call.
private struct Custodian {
    let node: CairnNode
    /// The member that asks.
    let home: Identifier

    private var accounts: Accounts { Accounts(node: node) }
    private var access: AccessControl { node.access }

    /// What a connection opens.
    struct Grant {
        let id: Digest
        let account: Account
        /// The same human at the home member.
        let alias: Identifier?
        let reader: RecordReader
    }

    func grant(_ connection: String) throws -> Grant {
        guard let id = Digest(hex: connection), let basis = try access.state.basis(id),
            !basis.isOver(atMs: access.clock()), basis.opened.fromMs <= access.clock(),
            Identifier(basis.custodian) == access.member, Identifier(basis.opened.grantee) == home,
            let terms = try access.consents.keystore.shareTerms(basis.opened.terms),
            terms.portalToken != nil, let person = Identifier(basis.opener),
            let reader = try access.listener(person, .patrqt),
            let account = try accounts.all(of: reader.request.caller)
                .first(where: { $0.row.record == Identifier(terms.patient) })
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
        return PortalCall.Prepared(
            person: grant.account.person, commands: [try await command(draft, grant.account)])
    }

    private func command(_ draft: ConsentDraft, _ account: Account) async throws -> String {
        let prepared = try await access.consents.prepare(
            draft, of: account.row.fhirID, by: account.person)
        return Hex.encode(Wire.encode(prepared.command))
    }

    /// Prepares a consent for each of the signer's Patients that is not connected yet.
    func connect(_ question: PortalCall.Connecting) async throws -> PortalCall.Prepared {
        let wire = try Wire.decode(
            WireStamp.self, from: [UInt8](question.proof), what: "signature",
            limitBytes: WireLimit.intentBytes)
        let challenge = PortalCall.challenge(custodian: access.member, homePerson: question.person)
        let caller = try signer(of: challenge, [try EStamp(wire)])
        guard let token = Digest(hex: question.token), try access.state.takesNewFields() else {
            throw NodeError(
                .unprocessable, "this network's contract versions do not support connections",
                hint: "its members can activate the newest versions")
        }
        try access.requireRoom(forQuestionOf: caller)
        let draft = PortalConsent.draft(home: home, person: question.person, token: token)
        var commands: [String] = []
        for account in try await connectable(of: caller, ward: question.ward) {
            let known = try await access.consents.all(of: account.row.fhirID, for: caller.person)
            if known.contains(where: { $0.draft.portalToken == token }) { continue }
            commands.append(try await command(draft, account))
        }
        return PortalCall.Prepared(person: caller.person, commands: commands)
    }

    private func connectable(of caller: Caller, ward: PortalCall.Ward?) async throws -> [Account] {
        let found =
            if let ward {
                [try await accounts.account(of: caller, ward: ward)].compactMap(\.self)
            } else {
                try accounts.all(of: caller).filter { !$0.isWard }
            }
        guard !found.isEmpty else {
            throw NodeError(
                .notFound,
                ward == nil
                    ? "the other member has no patient record for this wallet"
                    : "the other member has no ward of yours with these names and birth details",
                hint: "ask its registration desk to link your account with the record")
        }
        return found
    }

    /// The patient or guardian here whose key made an author's stamp.
    private func signer(of digest: Digest, _ stamps: [EStamp]) throws -> Caller {
        guard stamps.count == 1, let stamp = stamps.first, stamp.purpose == .author,
            let (person, key) = try node.people.holder(ofKey: stamp.key),
            person.member == access.member,
            !person.knownRoles.isDisjoint(with: [.patient, .guardian]),
            try stamp.holds(for: digest, key: key, parsed: ParsedKey(key))
        else {
            throw NodeError(
                .forbidden, "the signature is not by a patient or guardian of the other member",
                hint: "have that member register your key: `cairn portal key` shows it")
        }
        return Caller(
            person: person.id, member: person.member,
            roles: person.knownRoles.intersection([.patient, .guardian]), tier: .ownKey,
            key: stamp.key, evidence: digest)
    }

    /// Submits a consent command that a patient signed, as if they had sent it themselves.
    func submit(_ bytes: Data) async throws -> String {
        let act = try CollectedAct(file: [UInt8](bytes))
        let caller = try signer(of: act.id, act.stamps)
        guard act.intent.contract == Contracts.Name.basis.rawValue,
            act.intent.author == caller.person
        else { throw NodeError(.forbidden, "only a patient's own consent commands are relayed") }
        let item = SubmittedItem(
            intentBytes: act.intentBytes, stamps: act.stamps, contents: [], idempotencyKey: nil)
        let reader = try access.listener(caller.person, .patrqt)
        for result in await node.submit([item], caller: caller, reader: reader) {
            if let reason = try result.get().receipt.refused {
                throw NodeError(.refusedByLedger, "the ledger refused the change: \(reason)")
            }
        }
        return "\(act.id)"
    }
}
