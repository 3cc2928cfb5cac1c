import Cohorts
import FoundationEssentials
import LedgerCore
import NodeSupport
import RecordStore
import SearchIndex
import Studies
import Synchronization
import Threads

extension BeaconService: SummandSource {
    var sumName: String { "beacon" }

    /// A patient changes the count by one at most, however many genomes and variants they have.
    func summand(
        _ question: SumQuestion, of study: Study, _ participants: Participants, _ share: NoiseShare
    ) async throws -> Summand {
        try Self.requireGenomes(in: study)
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
        return try records.index.rows(query, in: .whole).filter { participants.admits($0.data) }
    }

    private func carriers(_ query: VariantQuery, among genomes: [FoundRecord]) async throws -> Int {
        var carriers = Set<Identifier?>()
        for found in genomes where !carriers.contains(found.data.subject) {
            do {
                let genome = try GenomeRecord(try await records.open(found.row))
                guard query.assembly == nil || query.assembly == genome.assembly else { continue }
                for block in genome.blocks(in: query.region) {
                    let binary = try await records.read(type: "Binary", id: block.binary)
                    guard
                        try GenomeRecord.variants(in: binary, query.region).contains(
                            where: query.matches)
                    else { continue }
                    carriers.insert(found.data.subject)
                    break
                }
            } catch let error as NodeError where [.gone, .notFound, .conflict].contains(error.code)
            {
                // Somebody erased or overwrote a part. A failure would tell of that patient.
                continue
            }
        }
        return carriers.count
    }
}
