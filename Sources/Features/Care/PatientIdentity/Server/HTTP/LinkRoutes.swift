import CairnKit

/// How another Patient stands to one.
struct Relation: Sendable {
    let other: ShownPatient
    /// `nil` where staff have unlinked them.
    let basis: LinkBasis?
}

extension Neighbourhood {
    /// The weakest basis that it takes to link two Patients; `nil` where they are not linked.
    func basis(between one: Identifier, and other: Identifier) -> LinkBasis? {
        let all = LinkBasis.allCases
        return all.indices.first { graph.person(of: one, by: Array(all[...$0])).contains(other) }
            .map { all[$0] }
    }
}

/// Answers one request about linked Patients.
struct IdentityHandler: RouteHandler {
    let context: RouteContext

    static let pairsUsual = 50
    /// Each pair is two records to open and two audit events.
    static let pairsMax = 500
    /// Skipped pairs are checked too.
    static let offsetMax = 100_000
    /// Well within what clients and proxies wait.
    private static let queueWait = Duration.seconds(20)
    /// Two ids and an action.
    private static let decisionBytesMax = 4_096

    func linkQueue() async throws -> LinkAPI.Queue {
        let count = try number("count", in: 1...Self.pairsMax) ?? Self.pairsUsual
        let offset = try number("offset", in: 0...Self.offsetMax) ?? 0
        let isComplete = await node.reviewQueue.refresh(waiting: Self.queueWait)
        let reader = try reader
        let all = try node.reviewQueue.pairs(for: reader, atMost: offset + count + 1)
        let pairs = try await reader.patients.show(all.dropFirst(offset).prefix(count)).map {
            LinkAPI.Pair(
                patient: $0.one.listed, other: $0.other.listed, grade: $0.pair.grade,
                score: $0.pair.comparison.score, mayBeTwins: $0.pair.comparison.mayBeTwins)
        }
        return LinkAPI.Queue(pairs: pairs, more: all.count > offset + count, complete: isComplete)
    }

    func number(_ name: String, in range: ClosedRange<Int>) throws -> Int? {
        guard let text = try parameters.value(name) else { return nil }
        guard let number = Int(text), range.contains(number) else {
            throw NodeError(
                .badRequest, "\(name) must be from \(range.lowerBound) to \(range.upperBound)")
        }
        return number
    }

    func links(of id: String) async throws -> LinkAPI.Links {
        let reader = try reader
        let relations = try await reader.patients.relations(
            of: try await reader.patients.show(patient: id).patient)
        return LinkAPI.Links(
            links: relations.map {
                LinkAPI.Link(patient: $0.other.listed, basis: $0.basis?.rawValue ?? "unlinked")
            })
    }

    func decide() async throws -> LinkAPI.Links {
        try requireNoQuery()
        try ContentNegotiation.requireJSONBody(call)
        let decision = try await call.json(
            LinkAPI.Decision.self, limitBytes: Self.decisionBytesMax, ignoring: .unknownFields
        ) { $0 }
        try await LinkEditor(reader: reader).perform(
            decision.action, decision.patient, decision.other)
        return try await links(of: decision.patient)
    }
}
