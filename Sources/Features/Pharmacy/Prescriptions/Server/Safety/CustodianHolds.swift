import CairnKit

/// Asks a member which of the prescriptions that it has shared are on hold.
struct HoldQuestion: Codable, Sendable {
    struct Copy: Codable, Sendable {
        let record: Identifier
        /// Together they show that the asking member has this prescription.
        let share, content: Digest
    }

    static let name = "prescription-holds"
    let copies: [Copy]
}

/// The holds on other members' prescriptions, which only their custodians can work out.
final class CustodianHolds: Sendable {
    private struct State {
        /// At the last answer.
        var isHeld = [VersionRow: Bool]()
        var silentUntil = [Identifier: ContinuousClock.Instant]()
    }

    /// How long a page waits for an answer. After a timeout, the next pages do not wait.
    private static let wait = Duration.seconds(2)
    private static let silence = Duration.seconds(10)
    /// Some megabytes.
    private static let answersMax = 20_000
    private let state = Mutex(State())

    /// Whether each copy is on hold. Without an answer, the last one about that version counts.
    func answers(for rows: [VersionRow], _ access: AccessControl) async throws -> [Identifier: Bool]
    {
        var answers = [Identifier: Bool]()
        let found = try rows.compactMap { try access.records.index.found(record: $0.record) }
        for case (let member?, let copies) in Dictionary(grouping: found, by: access.custodian) {
            let held = await ask(member, about: copies, access)
            state.withLock { state in
                if held != nil, state.isHeld.count > Self.answersMax { state.isHeld.removeAll() }
                for row in copies.map(\.row) {
                    if let held { state.isHeld[row] = held.contains(row.record) }
                    answers[row.record] = state.isHeld[row]
                }
            }
        }
        return answers
    }

    private func ask(_ member: Identifier, about found: [FoundRecord], _ access: AccessControl)
        async -> Set<Identifier>?
    {
        let calls = access.services[MemberCalls.self]
        guard calls.isReachable(member),
            state.withLock({ $0.silentUntil[member].map { $0 < .now } }) ?? true
        else { return nil }
        do {
            var copies = [HoldQuestion.Copy]()
            for one in found {
                guard let share = one.data.share else { continue }
                let content = try await access.records.open(one.row).content
                copies.append(
                    .init(record: one.row.record, share: share, content: .sha256(content)))
            }
            return try await withTimeout(Self.wait) { [copies] () -> Set<Identifier> in
                try await calls.ask(member, HoldQuestion.name, HoldQuestion(copies: copies))
            }
        } catch {
            state.withLock { $0.silentUntil[member] = .now + Self.silence }
            return nil
        }
    }
}

extension Issuer {
    func holds(_ question: HoldQuestion, for member: Identifier) async throws -> Set<Identifier> {
        var rows = [VersionRow]()
        for copy in question.copies {
            guard let share = try access.state.share(copy.share),
                Identifier(share.grantee) == member,
                let source = try await source(copy.record),
                .sha256(source.stored.content) == copy.content,
                !share.isOver(atMs: access.clock())
            else { throw NodeError(.conflict, "a copy is out of date") }
            rows.append(source.found.row)
        }
        return try await access.reader(checkingFor: member).heldOrders(among: rows)
    }
}
