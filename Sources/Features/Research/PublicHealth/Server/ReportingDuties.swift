import CairnKit
import FoundationEssentials

/// A member's standing legal duty to report to an authority.
///
/// Only a privacy officer can sign a duty, so one is signed for all future cases. It is an ordinary
/// basis of the kind `duty`. Its terms are the list of conditions, and its handle names no key, so
/// nothing can be read under it. Each report has a share of its own, which names the duty.
struct ReportingDuty: Sendable {
    let id: Digest
    let member, authority: Identifier
    let basis: WireBasisState

    /// Tells these duties from those about one patient.
    static let handle =
        Data(Digest.sha256(Array("urn:cairn:public-health".utf8)).bytes.prefix(Identifier.size))

    init?(_ id: Digest, _ basis: WireBasisState) {
        guard basis.opened.kind == AccessRule.Kind.duty.rawValue,
            basis.opened.handles == [Self.handle],
            let member = Identifier(basis.custodian),
            let authority = Identifier(basis.opened.grantee)
        else { return nil }
        self.id = id
        self.member = member
        self.authority = authority
        self.basis = basis
    }

    /// The audit event of a use of a patient's records for the authority.
    func receipt(
        _ kind: AccessNote.Kind, of subject: Identifier, _ records: [Identifier], atMs: UInt64
    ) -> WireAccessReceipt {
        var receipt = WireAccessReceipt()
        receipt.atMs = atMs
        receipt.salt = WireAccessReceipt.freshSalt()
        receipt.member = authority.bytes.field
        receipt.basis = id.bytes.field
        receipt.rule = AccessStep.duty.rawValue
        receipt.kind = kind.rawValue
        receipt.purpose = PurposeOfUse.pubhlth.rawValue
        receipt.subject = subject.bytes.field
        receipt.records = records.map(\.bytes.field)
        return receipt
    }

    /// The command that opens one.
    static func opening(to authority: Identifier, statute: String, _ conditions: CodeList) throws
        -> ConsentContractCommand
    {
        var open = WireOpenBasis()
        open.kind = AccessRule.Kind.duty.rawValue
        open.capacity = Capacity.officer.rawValue
        open.grantee = authority.bytes.field
        open.statute = statute
        open.operations = [AccessOperation.read.rawValue]
        open.purposes = [PurposeOfUse.pubhlth.rawValue]
        open.handles = [handle]
        open.terms = Digest.sha256(try canonicalJSON(conditions)).bytes.field
        return .open(open)
    }
}

/// The reporting duties on the ledger that concern this member, and the lists that they name.
final class ReportingDuties: Sendable {
    private let access: AccessControl
    private let lists: FeatureStore<CodeList>
    /// `nil` until the ledger has been searched.
    private let ids = Mutex<Set<Digest>?>(nil)

    static let store = StoreDeclaration("notifiable-conditions")
    /// Lists that were prepared and never signed; beyond this many they are removed.
    private static let unsignedMax = 16

    init(_ context: NodeContext) throws {
        access = context.access
        lists = try FeatureStore(Self.store, context)
    }

    /// Ended ones too, the oldest first.
    func all() throws -> [ReportingDuty] {
        let known = try ids.withLock { ids in
            if let ids { return ids }
            var found = Set<Digest>()
            try access.state.entries(prefix: StateKey.basisPrefix) { key, value in
                guard let id = Digest(key.dropFirst()) else { return }
                let basis = try Wire.decode(
                    WireBasisState.self, from: value, what: "basis",
                    limitBytes: WireLimit.transactionBytes)
                if ReportingDuty(id, basis) != nil { found.insert(id) }
            }
            ids = found
            return found
        }
        return try known.compactMap { id in
            try access.state.basis(id).flatMap { ReportingDuty(id, $0) }
        }.filter { [$0.member, $0.authority].contains(access.member) }
            .sorted { ($0.basis.sinceMs, $0.id) < ($1.basis.sinceMs, $1.id) }
    }

    func isInForce(_ duty: ReportingDuty) throws -> Bool {
        try !duty.basis.isOver(atMs: access.clock()) && duty.basis.opened.fromMs <= access.clock()
            && takesPart(duty.member) && takesPart(duty.authority)
    }

    func takesPart(_ member: Identifier) throws -> Bool {
        try access.state.member(member)?.isStruck == false
    }

    func name(of member: Identifier) throws -> String {
        try access.state.member(member)?.description_p.name ?? "\(member)"
    }

    /// This member's own that are in force.
    func outgoing() throws -> [ReportingDuty] {
        try all().filter { try $0.member == access.member && isInForce($0) }
    }

    /// The members that report to this one now.
    func reporters() throws -> Set<Identifier> {
        Set(try all().filter { try $0.authority == access.member && isInForce($0) }.map(\.member))
    }

    /// Whether any member ever reported to this one.
    var isAuthority: Bool { get throws { try all().contains { $0.authority == access.member } } }

    /// Whether somebody may see case reports and counts: staff with the purpose PUBHLTH.
    func isOfficer(_ caller: Caller) -> Bool {
        caller.member == access.member && caller.scope == nil && !caller.holds(.researcher)
            && PurposeOfUse.own(of: Set(caller.roles)).contains(.pubhlth)
    }

    func requireOfficer(_ caller: Caller) throws {
        guard !isOfficer(caller) else { return }
        throw NodeError(
            .forbidden, "public-health data needs a clinical role, and is closed to researchers")
    }

    /// `nil` at a node that has not got the list, such as one restored from an older backup.
    func conditions(of duty: ReportingDuty) throws -> CodeList? {
        guard let terms = Digest(duty.basis.opened.terms) else { return nil }
        if terms == Digest.sha256(try canonicalJSON(CodeList.standard)) { return .standard }
        return try lists.read(Identifier(truncating: terms))
    }

    /// Keeps a list, and gives the commands that start reporting in place of earlier settings.
    func prepare(to authority: Identifier, statute: String, _ conditions: CodeList) throws
        -> [ConsentContractCommand]
    {
        guard Name.isValid(statute) else {
            throw NodeError(
                .unprocessable, "the statute must be a code such as ifsg-6",
                hint: "use up to 64 lower-case letters, digits and hyphens")
        }
        guard authority != access.member, try takesPart(authority) else {
            throw NodeError(.unprocessable, "the authority must be another member of the network")
        }
        let signed = try all().compactMap { Digest($0.basis.opened.terms) }
            .map { try Identifier(truncating: $0) }
        let unsigned = Set(try lists.names()).subtracting(signed)
        if unsigned.count > Self.unsignedMax { try unsigned.forEach(lists.remove) }
        try lists.write(
            conditions, as: Identifier(truncating: Digest.sha256(try canonicalJSON(conditions))))
        return [try ReportingDuty.opening(to: authority, statute: statute, conditions)]
            + (try outgoing()).filter { $0.authority == authority }.map {
                .end($0.id, reason: "replaced")
            }
    }
}

extension ReportingDuties: BlockObserver {
    func note(_ blocks: [ExecutedBlock]) throws {
        for outcome in blocks.lazy.flatMap(\.outcomes)
        where outcome.transaction.intent.contract == Contracts.Name.basis.rawValue {
            let id = outcome.transaction.id
            guard let basis = try access.state.basis(id), ReportingDuty(id, basis) != nil else {
                continue
            }
            ids.withLock { _ = $0?.insert(id) }
        }
    }
}

extension ReportingDuties: HealthSource {
    var healthWarnings: [String] {
        do {
            guard try outgoing().contains(where: { try conditions(of: $0) == nil }) else {
                return []
            }
            return ["the list of notifiable conditions is missing; run cairn public-health enable"]
        } catch {
            return ["the list of notifiable conditions cannot be read; run cairn verify"]
        }
    }
}

extension Identifier {
    /// The first half of a digest.
    init(truncating digest: Digest) throws {
        try self.init(field: digest.bytes.prefix(Identifier.size), of: "digest")
    }

    /// The same for equal texts.
    init(hashing text: String) throws { try self.init(truncating: Digest.sha256(Array(text.utf8))) }
}
