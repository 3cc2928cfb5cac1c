import FeatureKit
package import LedgerCore
import LedgerRuntime
import MemberCalls
import NodeSupport
import RecordStore
package import Studies

/// The members of a study that are ready for one sum.
package struct SumRound: Sendable {
    /// With two, either could subtract its own part from the sum.
    package static let hidingMembersMin = 3

    let study: Identifier
    let offers: [(member: Identifier, offer: SumOffer)]
    /// The members that have approved the study and did not answer.
    package let missing: [Identifier]

    package var members: [Identifier] { offers.map(\.member) }

    /// Equal in two rounds of the same members whose data did not change.
    package var dataVersion: String { offers.map(\.offer.dataVersion).joined(separator: " ") }
}

/// Members failed between their key and their part. The masks do not cancel without them, so the
/// sum and its payment are lost.
package struct SumDropout: Error {
    package let members: [Identifier]

    package init(members: [Identifier]) { self.members = members }
}

/// Secure aggregation of integer vectors, at the researcher's node.
package final class SecureSums: Sendable {
    private let own: Identifier
    private let engine: LedgerEngine
    private unowned let services: FeatureServices

    init(_ context: NodeContext) {
        (own, engine) = (context.identity.member, context.records.committer.engine)
        services = context.services
    }

    /// Finds out who takes part, and whether their data changed. It costs nothing.
    package func open(_ study: Study, without absent: Set<Identifier> = []) async -> SumRound {
        let opening = SumOpening(study: "\(study.id)", height: engine.heads.height)
        let offers = await each(of: study.approvers.filter { !absent.contains($0) }) { member in
            member == self.own
                ? try await self.services[SumResponder.self].offer(opening, to: member)
                : try await self.services[MemberCalls.self].ask(member, SumOpening.call, opening)
        }
        return SumRound(
            study: study.id, offers: offers.sorted { $0.key < $1.key }.map { ($0.key, $0.value) },
            missing: study.approvers.filter { offers[$0] == nil })
    }

    /// Pays for a question and sums the members' parts. A round serves one question.
    ///
    /// - Throws: `SumDropout`, or a `NodeError` if the ledger refuses the payment.
    package func sum(_ question: SumQuestion, in round: SumRound) async throws -> Summand {
        var order = SumOrder(
            study: "\(round.study)", question: question, offers: round.offers.map(\.offer))
        order.height = try await services[StudyService.self].spend(
            round.study, query: try order.digest, epsilon: question.milliEpsilon)
        let parts = await each(of: round.members) { [order] member in
            member == self.own
                ? try await self.services[SumResponder.self].part(order, for: member)
                : try await self.services[MemberCalls.self].ask(member, SumOrder.call, order)
        }
        let failed = round.members.filter { parts[$0]?.values.count != question.length }
        guard failed.isEmpty else { throw SumDropout(members: failed) }
        var values = [Int64](repeating: 0, count: question.length)
        for part in parts.values { values = zip(values, part.values).map { $0 &+ $1 } }
        return Summand(values: values, labels: Set(parts.values.flatMap(\.labels)).sorted())
    }

    /// The answers of those that give one.
    private func each<Answer: Sendable>(
        of members: [Identifier], _ ask: @escaping @Sendable (Identifier) async throws -> Answer
    ) async -> [Identifier: Answer] {
        await withTaskGroup(of: (Identifier, Answer?).self) { group in
            for member in members { group.addTask { (member, try? await ask(member)) } }
            return await group.reduce(into: [:]) { $0[$1.0] = $1.1 }
        }
    }
}
