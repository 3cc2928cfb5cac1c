import CairnKit
import Cohorts
package import Studies

/// A noisy count of carriers. The interval holds the true count 19 times in 20, or more.
struct CarrierCount: Codable, Sendable {
    struct Interval: Codable, Sendable {
        let low, high: Int64
    }

    let study: String
    /// Both are left out of a boolean answer.
    var total: Int64?
    var interval: Interval?
    /// The names of the members that are counted, and of those that are not.
    let members, missing: [String]
    let privacy: QueryPrivacy

    /// Whether the interval excludes zero. Without any carrier, that happens once in 40 at most.
    var exceedsNoise: Bool { interval?.low ?? 0 > 0 }

    var headline: String { "About \(total ?? 0) carrier\(total == 1 ? "" : "s")" }

    var details: [String] {
        [
            interval.map { "95% interval: \($0.low) to \($0.high)" },
            exceedsNoise ? nil : "The count is within the noise: there may be no carrier.",
            "Members: " + members.joined(separator: ", "),
            missing.isEmpty ? nil : "Not counted: " + missing.joined(separator: ", "),
            "Privacy budget: \(privacy.epsilonSpent) spent, \(privacy.epsilonLeft) left",
        ].compactMap { $0 }
    }
}

/// Counts carriers over a study's members, and computes this member's part of anybody's count.
final class BeaconService: Sendable {
    /// A sum as it is kept for repeated queries. It is a released result, and no patient's data.
    private struct Answer: Codable, Sendable {
        let dataVersion: String
        let milliEpsilon: UInt64
        let sum: Int64
    }

    static let declaration = StoreDeclaration("beacon")
    /// As for cohorts.
    static let milliEpsilons: ClosedRange<UInt64> = 1...1_000
    private static let milliEpsilonDefaultMax: UInt64 = 500
    /// No population reaches it; a mask that did not cancel does.
    private static let magnitudeMax: UInt64 = 1 << 40

    /// Only tests change it. No request or setting does.
    let addsNoise = Mutex(true)
    let records: Records
    private unowned let services: FeatureServices
    private let kept: FeatureStore<Answer>
    /// So that a query sent twice at once is paid for once.
    private let turns = KeyedMutex()

    init(_ context: NodeContext) throws {
        records = context.records
        services = context.services
        kept = try FeatureStore(Self.declaration, context)
    }

    private var studies: StudyService { services[StudyService.self] }

    func count(_ request: BeaconRequest, by caller: Caller) async throws -> CarrierCount {
        let sums = services[SecureSums.self]
        let study = try studies.study(for: caller, named: request.study)
        try study.requireGenomes()
        let question = try SumQuestion(
            name: sumName, asking: request.query,
            milliEpsilon: request.milliEpsilon
                ?? PrivacyBudget.share(
                    of: study.budget, parts: 1, atMost: Self.milliEpsilonDefaultMax), length: 1)
        let turn = await turns.take(["\(study.id)"])
        defer { turn.end() }
        var spent: UInt64 = 0
        return try await sums.withRound(of: study) { round in
            guard !round.members.isEmpty else {
                throw NodeError(
                    .unavailable,
                    "no member answered: "
                        + (try studies.names(of: round.missing)).joined(separator: ", "),
                    hint: "try again later")
            }
            let input = study.id.bytes + question.body.utf8 + round.members.flatMap(\.bytes)
            let name = Identifier(Digest.sha256(input).bytes.prefix(Identifier.size)) ?? study.id
            if let known = try kept.read(name), known.dataVersion == round.dataVersion,
                known.milliEpsilon >= question.milliEpsilon
            {
                return try result(known, round, try studies.study(study.id), spent: spent)
            }
            spent += question.milliEpsilon
            let sum = try await sums.sum(question, in: round, magnitudeMax: Self.magnitudeMax)
            let answer = Answer(
                dataVersion: round.dataVersion, milliEpsilon: question.milliEpsilon,
                sum: sum.values[0])
            try kept.write(answer, as: name)
            return try result(answer, round, try studies.study(study.id), spent: spent)
        }
    }

    private func result(_ answer: Answer, _ round: SumRound, _ study: Study, spent: UInt64) throws
        -> CarrierCount
    {
        let margin = DiscreteLaplace(sensitivity: 1, milliEpsilon: Int(answer.milliEpsilon))
            .margin(members: round.members.count)
        return CarrierCount(
            study: "\(study.id)", total: max(0, answer.sum),
            interval: .init(low: max(0, answer.sum - margin), high: max(0, answer.sum) + margin),
            members: try studies.names(of: round.members),
            missing: try studies.names(of: round.missing),
            privacy: QueryPrivacy(spent: spent, of: study, in: round))
    }
}

extension Study {
    /// Refuses a study that may not use genomes.
    package func requireGenomes() throws {
        guard !coversGenomes else { return }
        throw NodeError(
            .forbidden, "the study is not approved for genomes",
            hint: "it must name the class gdis (--sensitive gdis), and cover DocumentReference")
    }

    var coversGenomes: Bool { classes.contains(.gdis) && covers(type: "DocumentReference") }
}

extension BeaconService: SummandSource {
    var sumName: String { "beacon" }

    /// A patient changes the count by one at most, however many genomes and variants they have.
    func summand(
        _ question: SumQuestion, of study: Study, _ participants: Participants, _ share: NoiseShare
    ) async throws -> Summand {
        try study.requireGenomes()
        guard Self.milliEpsilons.contains(question.milliEpsilon) else {
            throw NodeError(.badRequest, "the query is not in the expected format")
        }
        let query: VariantQuery = try question.decoded()
        let genomes = try await BlockingPool.run { try self.genomes(of: participants) }
        let count = try await carriers(query, among: genomes)
        var random = SystemRandomNumberGenerator()
        let noise = DiscreteLaplace(sensitivity: 1, milliEpsilon: Int(question.milliEpsilon))
        let draw = addsNoise.withLock { $0 } ? noise.sample(share, using: &random) : 0
        return Summand(values: [Int64(count) + draw])
    }

    private func genomes(of participants: Participants) throws -> [FoundRecord] {
        let clauses: [IndexClause] = [
            .token(parameter: "status", anyOf: [.anySystem(code: "current")]),
            .token(
                parameter: "category",
                anyOf: [.exact(system: GenomeRecord.system, code: GenomeRecord.category)]),
        ]
        let query = IndexQuery(type: "DocumentReference", clauses: clauses, limit: .max)
        return try records.index.rows(query, in: .whole).compactMap { found in
            participants.subject(of: found.data).map { subject in
                var data = found.data
                data.subject = subject
                return FoundRecord(row: found.row, data: data)
            }
        }
    }

    private func carriers(_ query: VariantQuery, among genomes: [FoundRecord]) async throws -> Int {
        var carriers = Set<Identifier?>()
        for found in genomes where !carriers.contains(found.data.subject) {
            do {
                let genome = try GenomeRecord(try await records.open(found.row, for: .delivery))
                guard query.assembly == nil || query.assembly == genome.assembly else { continue }
                for block in genome.blocks(in: query.region) {
                    let binary = try await records.read(
                        type: "Binary", id: block.binary, for: .delivery)
                    guard
                        try GenomeRecord.variants(in: binary, query.region).contains(
                            where: query.matches)
                    else { continue }
                    carriers.insert(found.data.subject)
                    break
                }
            } catch let error as NodeError where [.gone, .notFound, .conflict].contains(error.code)
            {
                // A part of the genome was erased or overwritten. Skip it, since a failure would
                // reveal something about that patient.
                continue
            }
        }
        return carriers.count
    }
}
