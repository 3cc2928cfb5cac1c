import Contracts
import FHIR
import FHIRSearch
import NodeSupport

/// Read entries of bundles, and concurrent processing of entries.
extension BundleProcessor {
    /// Entries of one bundle under way at once.
    private static let width = 128

    /// A copy whose responses share one memory budget.
    func together() -> Self { Self(records, request.together()) }

    /// Runs independent entries concurrently and returns their outcomes in order.
    ///
    /// An entry's duration could reveal a hidden record, and many entries would amplify that. So
    /// each waits for the next response time quantum, unless its outcome names its record.
    ///
    /// - Parameter start: when the bundle was received.
    func sideBySide(
        _ entries: [BundleEntry], since start: ContinuousClock.Instant,
        _ carryOut: @escaping @Sendable (BundleEntry) async -> EntryOutcome
    ) async -> [EntryOutcome] {
        await withTaskGroup(of: [(Int, EntryOutcome)].self) { group in
            var running = 0
            var results = [EntryOutcome?](repeating: nil, count: entries.count)
            for sequence in Self.sequences(entries) {
                if running == Self.width, let done = await group.next() {
                    for (index, outcome) in done { results[index] = outcome }
                    running -= 1
                }
                group.addTask {
                    var done: [(Int, EntryOutcome)] = []
                    for index in sequence {
                        let outcome = await carryOut(entries[index])
                        if !outcome.namesRecord { await request.reader?.waitForStep(since: start) }
                        done.append((index, outcome))
                    }
                    return done
                }
                running += 1
            }
            for await done in group {
                for (index, outcome) in done { results[index] = outcome }
            }
            return results.compactMap { $0 }
        }
    }

    /// Groups the indices of entries that change the same target and must run in order.
    private static func sequences(_ entries: [BundleEntry]) -> [[Int]] {
        var sequences: [[Int]] = []
        var places: [String: Int] = [:]
        for (index, entry) in entries.enumerated() {
            let target = entry.request?.interaction.changedTarget
            if let place = target.flatMap({ places[$0] }) {
                sequences[place].append(index)
                continue
            }
            if let target { places[target] = sequences.count }
            sequences.append([index])
        }
        return sequences
    }

    /// What became of entries that write nothing, by their index in the bundle.
    func answers(
        to entries: [BundleEntry], since start: ContinuousClock.Instant
    ) async -> [Int: EntryOutcome] {
        let shared = together()
        let outcomes = await shared.sideBySide(entries, since: start) { entry in
            await Self.catching { try await shared.answer(to: entry) }
        }
        return Dictionary(uniqueKeysWithValues: zip(entries.map(\.index), outcomes))
    }

    /// Runs an entry, turning an error into a failed outcome.
    static func catching(_ body: () async throws -> EntryOutcome) async -> EntryOutcome {
        do {
            return try await body()
        } catch let error as NodeError {
            return .failed(error)
        } catch {
            return .failed(NodeError(.damaged, "the entry could not be processed"))
        }
    }

    /// An entry that writes nothing: a read, a search, or a deletion of what is not there.
    func answer(to entry: BundleEntry) async throws -> EntryOutcome {
        switch entry.request?.interaction {
        case .read(let type, let id):
            .read(try await records.read(type, id, nil, request.reader), try entry.subset())
        case .vread(let type, let id, let version):
            .read(try await records.read(type, id, version, request.reader), try entry.subset())
        case .historyInstance(let type, let id, let query):
            .history(
                try await records.history(
                    type: type, id: id, try HistoryQuery(query: query), as: request.reader),
                path: "\(type)/\(id)/_history", query: query ?? "")
        case .search(let type, let query):
            .searched(try await search(type, query), path: type, query: query ?? "")
        case .searchSystem(let query):
            .searched(try await search(nil, in: nil, query), path: "", query: query ?? "")
        case .searchCompartment(let type, let id, let member, let query):
            .searched(
                try await search(member == "*" ? nil : member, in: (type, id), query),
                path: "\(type)/\(id)/\(member)", query: query ?? "")
        case .historyType(let type, let query):
            .history(
                try await history(type, query), path: "\(type)/_history",
                query: query ?? "")
        case .historySystem(let query):
            .history(
                try await history(nil, query), path: "_history", query: query ?? "")
        case .delete, .conditionalDelete:
            .written(WriteOutcome(effect: .unchanged, row: nil, receipt: nil))
        default:
            throw NodeError(
                .unprocessable, "entry \(entry.index) requests an unsupported interaction")
        }
    }

    private func history(_ type: String?, _ query: String?) async throws -> HistoryPage {
        guard let reader = request.reader else {
            throw NodeError(.forbidden, "the history of many records is read on a user's behalf")
        }
        return try await reader.history(type: type, try HistoryQuery(query: query))
    }

    private func search(_ type: String, _ query: String?) async throws -> SearchPage {
        let asked = try records.index.parsing { known in
            try SearchQuery(
                type: type, parameters: SearchQuery.withoutEmpty(QueryString.pairs(query ?? "")),
                base: request.base, known: known)
        }
        if let reader = request.reader { return try await reader.search([asked]) }
        return try await records.search(asked)
    }

    private func search(
        _ type: String?, in owner: (type: String, id: String)?, _ query: String?
    ) async throws -> SearchPage {
        guard let reader = request.reader else {
            throw NodeError(.forbidden, "several types are searched on a user's behalf")
        }
        let compartment = owner.flatMap { SearchQuery.Compartment(type: $0.type, id: $0.id) }
        guard owner == nil || compartment != nil else {
            throw NodeError(.notFound, "there is no such compartment")
        }
        let asked = try records.index.parsing { known in
            try SearchQuery.across(
                type: type, in: compartment,
                parameters: SearchQuery.withoutEmpty(QueryString.pairs(query ?? "")),
                base: request.base, known: known, isLenient: false)
        }
        return try await reader.search(asked)
    }
}

extension EntryOutcome {
    /// Whether it identifies its record, in which case nothing hidden affected it.
    fileprivate var namesRecord: Bool {
        switch self {
        case .read: true
        case .written(let outcome): outcome.row != nil
        case .searched, .history, .failed: false
        }
    }
}
