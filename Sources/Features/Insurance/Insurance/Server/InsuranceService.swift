import CairnKit
import FoundationEssentials
import InsuranceContract
import Sharing

/// A member's side of insurance: as a provider, as a patient's member and as an insurer.
///
/// A step commits its records together with the ledger command that names them.
/// The provider's records follow from the ledger, and its worker completes them after a crash.
final class InsuranceService: Sendable {
    let access: AccessControl
    let records: Records
    let store: CaseStore
    let exchange: ShareExchange
    let clock: @Sendable () -> UInt64
    /// The node owns them.
    unowned let services: FeatureServices
    /// One step at a time on a claim, and one decision at a time on a policy.
    let turns = KeyedMutex()
    let jobs: RetryQueue<InsuranceJob>
    /// Claims that a request is seeing through, so that the worker need not.
    let submitting = Mutex(Set<Identifier>())
    let outbox = Mutex(Outbox())
    let accounts = Mutex(AccountCache())
    /// Claims often cite records of one import, whose transaction is slow to decode.
    let lastImport = Mutex<(id: Digest, writes: [RecordsCommand.Write])?>(nil)
    /// Set once the node serves HTTP.
    let proofs = Mutex<ProofMaker?>(nil)
    /// Each insurer's officers, as of a count of changes to people.
    private let officers = Mutex<(changes: Int, byMember: [Identifier: [Identifier]])?>(nil)

    /// How long a node waits for a block that another member has seen. A call lasts 5 seconds.
    static let lagMax = Duration.seconds(4)
    /// Of a note, a statement or a payment's reference.
    static let textBytesMax = 4_000

    init(_ context: NodeContext) {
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

    // MARK: The ledger

    func requireActive() throws {
        let name = Contracts.Name.claims.rawValue
        guard try ContractVersions.isActive(name, Contracts.version, state.overlay) else {
            throw NodeError(
                .conflict, "the network has not activated the contract \(name)",
                hint: "upgrade all members' nodes, then run `cairn network activate`")
        }
    }

    /// A claim or policy by an id that a user or another member gave, with or without its type.
    func find(_ text: String, isPolicy: Bool) throws -> (Identifier, WireInsuranceEntry)? {
        guard let id = text.split(separator: "/").last.flatMap({ Identifier(hex: String($0)) }),
            let entry = try state.overlay.insurance(id), entry.isPolicy == isPolicy
        else { return nil }
        return (id, entry)
    }

    /// The same, which must exist.
    func entry(_ text: String, isPolicy: Bool) throws -> (Identifier, WireInsuranceEntry) {
        guard let found = try find(text, isPolicy: isPolicy) else {
            throw Self.missing(isPolicy: isPolicy)
        }
        return found
    }

    /// A claim that this member has submitted to an insurer.
    func claim(_ text: String, sentTo insurer: Identifier) throws -> (
        Identifier, WireInsuranceEntry
    ) {
        let (id, entry) = try entry(text, isPolicy: false)
        guard isOwn(entry.member), Identifier(entry.insurer) == insurer else {
            throw Self.missing(isPolicy: false)
        }
        return (id, entry)
    }

    static func missing(isPolicy: Bool) -> NodeError {
        let noun = isPolicy ? "policy" : "claim"
        return NodeError(
            .notFound, "there is no \(noun) with this id", hint: "`cairn \(noun) list` shows ids")
    }

    /// An entry, once this node has the block that gave it a revision.
    func entry(_ id: Identifier, revision: UInt32 = 1) async throws -> WireInsuranceEntry {
        let heads = records.committer.engine.heads
        let end = ContinuousClock.now + Self.lagMax
        while true {
            let height = heads.height
            if let entry = try state.overlay.insurance(id), entry.revision >= revision {
                return entry
            }
            let left = (end - .now).wholeMilliseconds
            guard left > 0, await heads.wait(above: height, atMostMs: left) else {
                throw NodeError(
                    .unavailable, "the node of \(try name(of: member)) is behind the ledger",
                    hint: "try again later")
            }
        }
    }

    /// The claims and policies to which this member is a party, newest first.
    func entries(where isWanted: (WireInsuranceEntry) throws -> Bool) throws
        -> [(id: Identifier, entry: WireInsuranceEntry)]
    {
        var found: [(id: Identifier, entry: WireInsuranceEntry)] = []
        try state.entries(prefix: StateKey.insurancePrefix) { key, value in
            let entry = try WireInsuranceEntry(stored: value)
            guard let id = Identifier(key.suffix(Identifier.size)),
                isOwn(entry.member) || isOwn(entry.insurer), try isWanted(entry)
            else { return }
            found.append((id, entry))
        }
        return found.sorted { ($0.entry.sinceMs, $0.id) > ($1.entry.sinceMs, $1.id) }
    }

    func isOwn(_ party: Data) -> Bool { Identifier(party) == member }

    /// Whether the Claim or Coverage was erased.
    func isErased(_ entry: WireInsuranceEntry) throws -> Bool {
        try Identifier(entry.record).flatMap(state.erasure(of:)) != nil
    }

    /// The records of a step, and their author.
    typealias StepRecords = (writes: [PlannedWrite], by: Caller)

    /// Submits a command under the node's signature, and returns the reason of a refusal.
    func attempt(
        _ step: WireInsuranceCommand.OneOf_Command, on id: Identifier, for person: Identifier,
        writing joined: StepRecords? = nil
    ) async throws -> RefusalReason? {
        var command = WireInsuranceCommand()
        command.id = id.bytes.field
        command.person = person.bytes.field
        command.command = step
        let bytes = Wire.encode(command)
        guard let joined else {
            return try await records.committer.engine.act(.claims, bytes, nowMs: clock()).refusal
        }
        return try await records.commit(joined.writes, by: joined.by, with: bytes, to: .claims)
    }

    func act(
        _ step: WireInsuranceCommand.OneOf_Command, on id: Identifier, for person: Identifier,
        writing joined: StepRecords? = nil
    ) async throws {
        guard let refusal = try await attempt(step, on: id, for: person, writing: joined) else {
            return
        }
        guard [.caseClosed, .caseChanged, .notApproved, .alreadyStamped].contains(refusal) else {
            throw LedgerProblem.error(refusal.rawValue)
        }
        throw NodeError(
            .conflict, "another step came first (\(refusal))", hint: "look at the current state")
    }

    // MARK: Members and people

    func name(of member: Identifier?) throws -> String {
        try member.flatMap(state.member)?.description_p.name ?? "an unknown member"
    }

    private func officersByMember() throws -> [Identifier: [Identifier]] {
        let changes = people.changes
        if let known = officers.withLock({ $0 }), known.changes == changes { return known.byMember }
        let all = try people.staff(and: []).filter { $0.knownRoles.contains(.insurerOfficer) }
        let byMember = Dictionary(grouping: all, by: \.member).mapValues { $0.map(\.id) }
        officers.withLock { $0 = (changes, byMember) }
        return byMember
    }

    /// The members that have an insurer officer, by name.
    func insurers() throws -> [InsurerView] {
        try officersByMember().keys.compactMap { id in
            guard let found = try state.member(id), !found.isStruck else { return nil }
            return InsurerView(id: id, name: found.description_p.name)
        }.sorted { ($0.name, $0.id) < ($1.name, $1.id) }
    }

    /// The first of these names or ids that is an insurer's. Case and punctuation do not count.
    func insurer(named names: [String], hint: String? = nil) throws -> InsurerView {
        func plain(_ name: String) -> String {
            name.lowercased().filter { $0.isLetter || $0.isNumber }
        }
        let all = try insurers()
        for name in names.map(plain) where !name.isEmpty {
            if let named = all.first(where: { "\($0.id)" == name }) { return named }
            let named = all.filter { plain($0.name) == name }
            if named.count == 1 { return named[0] }
        }
        guard !all.isEmpty else {
            throw NodeError(
                .unprocessable, "no member of this network is an insurer",
                hint: "an insurer enrols a person with the role insurer-officer")
        }
        throw NodeError(
            .unprocessable,
            "the insurer is not one of this network's: "
                + all.map { "\($0.name) (\($0.id))" }.joined(separator: ", "),
            hint: hint ?? "use one of these names or ids")
    }

    /// The officer who answers for a step that the node takes: this one, while they hold the role.
    func responsibleOfficer(_ preferred: Data) throws -> Caller {
        let all = try officersByMember()[member] ?? []
        guard let officer = all.first(where: { $0 == Identifier(preferred) }) ?? all.first else {
            throw NodeError(.unavailable, "\(try name(of: member)) has no insurer officer")
        }
        return Caller(
            person: officer, member: member, roles: [.insurerOfficer], tier: .bearer, key: nil,
            evidence: .zero)
    }

    /// The view of whoever submitted a claim or requested a policy, or of a colleague if they left.
    func reader(for entry: WireInsuranceEntry) throws -> RecordReader {
        func isAuthor(_ person: PeopleDirectory.Person) -> Bool {
            person.member == member && !person.knownRoles.isDisjoint(with: Permissions.authors)
        }
        var person = try Identifier(entry.person).flatMap(people.person)
        if person.map(isAuthor) != true {
            person = try people.staff(and: []).first(where: isAuthor)
        }
        guard let person, let reader = try access.listener(person.id, .hpaymt) else {
            throw NodeError(.unavailable, "this member has nobody who may write records")
        }
        return reader
    }

    func isOfficer(_ reader: RecordReader) -> Bool { holds([.insurerOfficer], reader) }
    func isStaff(_ reader: RecordReader) -> Bool { holds(Permissions.authors, reader) }

    private func holds(_ roles: Set<Role>, _ reader: RecordReader) -> Bool {
        let caller = reader.request.caller
        return caller.member == member && !roles.isDisjoint(with: caller.roles)
            && access.hold(on: caller.person) == nil
    }

    func requireOfficer(_ reader: RecordReader) throws {
        guard isOfficer(reader) else {
            throw NodeError(.forbidden, "this needs the role insurer-officer at the insurer")
        }
    }

    func requireStaff(_ reader: RecordReader) throws {
        guard isStaff(reader) else {
            throw NodeError(.forbidden, "this needs a role that can write records at this member")
        }
    }

    /// Asks a member, which may be this one.
    func ask<Answer: Codable>(_ party: Data, _ call: InsuranceCall, _ question: some Encodable)
        async throws -> Answer
    {
        let other = try Identifier(field: party, of: "member")
        guard other == member else {
            return try await services[MemberCalls.self].ask(other, call.rawValue, question)
        }
        let asked = LocalQuestion(body: try JSONEncoder().encode(question))
        return try JSONEncoder().encode(try await answer(call, asked, from: member)).decoded()
    }

    /// Asks a member; `nil` if it cannot be reached, or refuses. Damage at this node is thrown.
    func askIfReachable<Answer: Codable>(
        _ party: Data, _ call: InsuranceCall, _ question: some Encodable
    ) async throws -> Answer? {
        do { return try await ask(party, call, question) as Answer } catch let error as NodeError
            where error.code != .damaged || !isOwn(party)
        {
            return nil
        }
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
