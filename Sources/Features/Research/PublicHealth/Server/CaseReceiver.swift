import CairnKit

/// Enters the reports that shares bring in an authority's register, and answers the members that
/// report.
final class CaseReceiver: Sendable {
    private let register: CaseRegister
    /// Shares whose report is not in the register yet; the `nil` job scans for them.
    private let queue: RetryQueue<Digest?>

    /// Between two looks for a copy that is on its way.
    private static let pause = Duration.milliseconds(250)

    init(_ context: NodeContext, _ register: CaseRegister) {
        self.register = register
        queue = RetryQueue("received-case-reports", context.services)
    }

    private var access: AccessControl { register.access }

    /// A share in force that a node opened to this member for public health.
    private func reportShare(_ id: Digest) throws -> WireBasisState? {
        guard let basis = try access.state.basis(id), !basis.isOver(atMs: access.clock()),
            Identifier(basis.opened.grantee) == access.member,
            basis.opened.capacity == Capacity.node.rawValue,
            basis.opened.purposes == [PurposeOfUse.pubhlth.rawValue]
        else { return nil }
        return basis
    }

    private func findUnregistered() throws {
        // A crash may have left an unshared report beside the copy that replaces it.
        let isMigrating = try !register.reports.rows(withKey: "\(access.member)").isEmpty
        let known = Set(try register.all().values.compactMap(\.share))
        for (id, _) in access.shares.had(where: { $0.purpose == PurposeOfUse.pubhlth.rawValue })
        where isMigrating || !known.contains("\(id)") {
            queue.add(id)
        }
    }

    private func receive(_ share: Digest) async throws {
        guard let basis = try reportShare(share) else { return }
        try await register.reports.gate.pass()
        let terms = try access.records.vault.keystore.shareTerms(basis.opened.terms)
        guard let record = terms?.records.first.flatMap({ Identifier($0) }),
            let found = try access.records.index.found(record: record), found.data.share != nil
        else { return queue.add(share, after: Self.pause) }
        guard let filed = try await register.open(found) else { return }
        let member = Hex.encode(basis.custodian)
        let isUnderDuty = try register.duties.all().contains {
            "\($0.id)" == filed.duty && "\($0.member)" == member && $0.authority == access.member
        }
        let source = try Identifier(hex: filed.source).flatMap { try access.state.record($0) }
        guard isUnderDuty, source?.custodian == basis.custodian else {
            throw NodeError(
                .forbidden, "the report in share \(share) names a foreign duty or record")
        }
        let unshared = try await register.reports.get(register.name(ofUnshared: filed.source))?
            .value
        let id = try CaseRegister.id(of: filed.source, from: member)
        let now = access.clock()
        try register.update(id) { known in
            guard known?.share != "\(share)" else { return nil }
            let isNews = unshared?.report != filed.report && known?.record != "\(record)"
            return CaseRegister.Case(
                id: "\(id)", member: member, source: filed.source, duty: filed.duty,
                version: filed.version, record: "\(record)", share: "\(share)",
                isAmended: known.map { $0.isAmended || isNews } ?? false,
                receivedMs: known?.receivedMs ?? now,
                updatedMs: isNews ? now : known?.updatedMs ?? now)
        }
        if unshared != nil {
            try await register.reports.remove(register.name(ofUnshared: filed.source))
        }
    }
}

extension CaseReceiver: PrimaryWorker {
    func run(_ environment: WorkerEnvironment) async {
        await queue.run(startingWith: [nil]) { share in
            if let share { try await receive(share) } else { try findUnregistered() }
        }
    }
}

extension CaseReceiver: BlockObserver {
    var stage: BlockStage { .workers }

    func note(_ blocks: [ExecutedBlock]) throws {
        for outcome in blocks.lazy.flatMap(\.outcomes)
        where outcome.transaction.intent.contract == Contracts.Name.basis.rawValue {
            if try reportShare(outcome.transaction.id) != nil { queue.add(outcome.transaction.id) }
        }
    }
}

extension CaseReceiver: MemberCallHandler {
    func answer(_ call: MemberCall) async throws -> (any Encodable)? {
        let names = [CaseMessage.retract, CaseMessage.received, CaseMessage.unshared]
        guard names.contains(call.name) else { return nil }
        try await register.reports.gate.pass()
        let member = "\(call.member)"
        if call.name == CaseMessage.retract {
            try await retract(try call.question(), of: member)
            return true
        }
        let own = try register.all().values.filter { $0.member == member }
        if call.name == CaseMessage.unshared {
            return try await register.unshared(among: own, after: try call.question())
        }
        return try own.count { one in
            try one.retraction == nil && register.record(of: one) != nil
        }
    }

    private func retract(_ retraction: CaseMessage.Retraction, of member: String) async throws {
        guard Name.isValid(retraction.reason) else {
            throw NodeError(.badRequest, "the reason of a retraction must be a code")
        }
        let id = try CaseRegister.id(of: retraction.source, from: member)
        guard try register.all()[id] != nil else { return }
        try register.update(id) { known in
            var retracted = known
            retracted?.retraction = retraction.reason
            retracted?.updatedMs = access.clock()
            return retracted
        }
        try await register.reports.remove(register.name(ofUnshared: retraction.source))
    }
}
