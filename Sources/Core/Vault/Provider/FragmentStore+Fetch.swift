import LedgerCore
import Threads

extension FragmentStore {
    /// A pack that was rebuilt.
    struct Fetched: Sendable {
        let pack: [UInt8]
        /// Fragments that were found missing or damaged.
        let bad: [Int]
    }

    private enum Event: Sendable {
        case read(Int, Result<ArraySlice<UInt8>, any Error>)
        case late, timeUp
    }

    /// Rebuilds a pack from any k good fragments and checks it against the record.
    ///
    /// Requests k, local disks first and recently failed backends last. Failures are replaced at
    /// once and slow requests are hedged. `knownBad`: fragments to skip, with reasons. Changes
    /// nothing on the backends.
    func fetch(_ record: PackRecord, knownBad: [Int: String] = [:]) async throws -> Fetched {
        let needed = record.code.dataShards
        let start = FragmentRace(
            needed: needed, order: order(of: record, without: Set(knownBad.keys)),
            failures: knownBad)
        let (race, bad) = await run(start, record)
        try Task.checkCancellation()
        guard race.good.count >= needed,
            let pack = record.code.decode(
                race.good.mapValues { $0.dropFirst(Fragment.headerBytes) }, size: record.size),
            record.matches(pack, madeOf: Set(race.good.keys))
        else {
            throw VaultError.unrecoverable(
                pack: record.pack, good: race.good.count, needed: needed,
                failures: race.failures.sorted { $0.key < $1.key }.map { index, reason in
                    "storage backend \(record.fragments[index].provider): \(reason)"
                })
        }
        // On the vault's own disk it is cheap to check that the unread fragments exist too.
        let absent = record.fragments.indices.filter { index in
            race.good[index] == nil && ownFile(record, index)?.exists == false
        }
        return Fetched(pack: pack, bad: bad.union(absent).sorted())
    }

    /// Asks until enough are here. Returns also which were missing or damaged.
    private func run(
        _ start: FragmentRace, _ record: PackRecord
    ) async -> (race: FragmentRace, bad: Set<Int>) {
        await withTaskGroup(of: Event.self) { group in
            var race = start
            var bad: Set<Int> = []
            func ask(_ indices: [Int]) {
                for index in indices {
                    group.addTask {
                        do { return .read(index, .success(try await read(record, index))) } catch {
                            return .read(index, .failure(error))
                        }
                    }
                }
            }
            ask(race.start())
            let isNear = race.open.allSatisfy { provider(record.fragments[$0])?.isNear ?? true }
            let patience = isNear ? nearPatienceMilliseconds : Limits.patienceMilliseconds
            group.addTask { await Self.wait(patience, for: .late) }
            waiting: while !race.isOver, let event = await group.next() {
                switch event {
                case .read(let index, .success(let bytes)): race.add(index, bytes)
                case .read(let index, .failure(let error)):
                    if Self.isMendable(error) { bad.insert(index) }
                    ask(race.fail(index, "\(error)"))
                case .late:
                    ask(race.hedge())
                    group.addTask { await Self.wait(Limits.fetchSeconds * 1_000, for: .timeUp) }
                case .timeUp: break waiting
                }
            }
            group.cancelAll()
            if !Task.isCancelled { noteSlow(race, record) }
            race.end()
            return (race, bad)
        }
    }

    private static func wait(_ milliseconds: Int, for event: Event) async -> Event {
        await StorageThreads.pause(milliseconds: milliseconds)
        return event
    }

    private func noteSlow(_ race: FragmentRace, _ record: PackRecord) {
        for index in race.slow {
            standings.note(
                .late, of: record.fragments[index].provider, fragment: record.name(index))
        }
    }

    /// Candidate indices, best first: local, then remote, then recently failed backends.
    private func order(of record: PackRecord, without bad: Set<Int>) -> [Int] {
        let ranked = record.fragments.indices.filter { !bad.contains($0) }.map { index in
            let provider = provider(record.fragments[index])
            let isAvoided = standings.isAvoided(record.fragments[index].provider)
            return (index: index, rank: (isAvoided ? 2 : 0) + (provider?.isNear == true ? 0 : 1))
        }
        return ranked.sorted { ($0.rank, $0.index) < ($1.rank, $1.index) }.map(\.index)
    }

    /// Whether an error calls for rebuilding the fragment; an unavailable backend does not.
    static func isMendable(_ error: any Error) -> Bool {
        guard let error = error as? VaultError else { return false }
        if case .away = error { return false }
        return true
    }
}
