import AccessAudit
import AccessPolicy
package import Contracts
import FHIR
package import FeatureKit
package import Identity
package import LedgerCore
import LedgerRuntime
import NodeSupport
import RecordStore
import SearchIndex
import Synchronization

/// Keeps imported data with its patient: completes moves, refiles the files of moved records,
/// and files queued inputs once their patient is known.
package final class ImportWorker: ImportFollower, PrimaryWorker, BlockObserver {
    private enum Job: Hashable {
        /// Looks for what an earlier run, or an earlier version, left undone.
        case scan
        case queue
        case refile(Identifier)
    }

    /// What an input says of its patient.
    typealias Description = (importer: any Importer, item: ImportItem)

    let intake: IntakeService
    let access: AccessControl
    package let stage = BlockStage.workers
    /// The patient details in each queue item that has no patient yet, by its version's locator.
    let described = Mutex<[Identifier: Description?]>([:])
    private let jobs: RetryQueue<Job>
    private let startedMs: Int64

    /// A load writes many Patients, and one look at the queue serves them all.
    private static let queueDelay = Duration.milliseconds(500)

    var records: Records { access.records }

    package init(_ intake: IntakeService, _ context: NodeContext) {
        self.intake = intake
        access = context.access
        jobs = RetryQueue("imports", context.services, pauses: .seconds(1)...Duration.seconds(60))
        startedMs = Int64(clamping: context.clock())
    }

    package func note(_ blocks: [ExecutedBlock]) {
        let noted = records.committer.indexer.grown
        let moved = noted.moved.withLock { moved in
            defer { moved = [] }
            return moved
        }
        for record in moved { jobs.add(.refile(record)) }
        if noted.mayMatchQueue.exchange(false, ordering: .acquiringAndReleasing) {
            jobs.add(.queue, after: Self.queueDelay)
        }
    }

    package func run(_ environment: WorkerEnvironment) async {
        await jobs.run(startingWith: [.scan, .queue]) { job in
            // A restored node does not know yet what was moved or erased since its backup.
            while !environment.servesRecords() { try await Task.sleep(for: Self.queueDelay) }
            switch job {
            case .scan: try await scan()
            case .queue: try await matchQueue()
            case .refile(let record):
                for rule in access.services.all((any MoveRule).self) {
                    try await rule.complete(moveOf: record) { try author(of: record).caller }
                }
                try await refile(record) { try author(of: record).caller }
            }
        }
    }

    package func refile(_ record: Identifier, by caller: Caller) async throws {
        try await refile(record) { caller }
    }

    /// Runs a write that adds earlier files to a record, and refiles those if it was moved since.
    ///
    /// - Parameter source: the record in whose author's name it writes.
    package func addFiles(
        to record: Identifier, from source: Identifier, _ write: (Caller) async throws -> Void
    ) async throws {
        let turn = await intake.turns.take(["refile \(record)"])
        defer { turn.end() }
        try await write(try author(of: source).caller)
        if try records.index.subject(of: record) != records.index.subject(of: source) {
            jobs.add(.refile(record))
        }
    }

    package func fileQueue() async throws {
        do { try await matchQueue() } catch let error as NodeError where error.code == .forbidden {
            // The node may not write for anybody here. The job goes on failing, and is reported.
            jobs.add(.queue)
        }
    }

    private func refile(_ record: Identifier, by caller: () throws -> Caller) async throws {
        let turn = await intake.turns.take(["refile \(record)"])
        defer { turn.end() }
        guard var refiling = try await Refiling(record, records, by: caller) else { return }
        let stored = refiling.stored
        if let own = try access.services.all((any Refiler).self).first(where: {
            try $0.refiles(stored)
        }) {
            try await own.refile(&refiling)
        } else if stored.row.type == "DocumentReference" {
            try await intake.refile(document: &refiling)
        }
    }

    private func scan() async throws {
        for type in FHIRDefinitions.shared.resourceTypes where RecordMoves.isMovable(type) {
            for found in try await all(type, where: records.moves.wasMoved) {
                jobs.add(.refile(found.row.record))
            }
        }
        try await adopt(
            try await all("Binary") { file in
                try file.row.fhirID.hasPrefix(Records.importPrefix)
                    && file.row.lastUpdatedMs < startedMs
                    && records.index.found(naming: file.row).isEmpty
            })
    }

    /// This member's records of a type.
    func all(
        _ type: String, _ clauses: [IndexClause] = [], where isMeant: (FoundRecord) throws -> Bool
    ) async throws -> [FoundRecord] {
        var query = IndexQuery(type: type, clauses: clauses, limit: IndexLimits.pageRowsMax)
        var all: [FoundRecord] = []
        repeat {
            try Task.checkCancellation()
            let page = try records.index.page([query], in: .whole)
            all += try page.found.filter { try $0.data.share == nil && isMeant($0) }
            query.cursor = page.nextCursor
            await Task.yield()
        } while query.cursor != nil
        return all
    }

    /// The author on whose behalf the node writes about a record, since the ledger accepts records
    /// only from people: its last author, or a colleague if they have left.
    func author(of record: Identifier) throws -> AccessRequest {
        let people = PeopleDirectory(state: records.state)
        let transaction = try records.index.places(of: record).first?.place.transaction ?? .zero
        let writer = try records.reader.written(transaction)?.intent.author
        func mayWrite(_ person: PeopleDirectory.Person) -> Bool {
            person.member == access.member
                && !person.knownRoles.isDisjoint(with: intake.authors)
        }
        guard
            let person = try writer.flatMap(people.person).flatMap({ mayWrite($0) ? $0 : nil })
                ?? people.staff(and: []).first(where: mayWrite)
        else { throw NodeError(.forbidden, "nobody at this member has a role that writes records") }
        let caller = Caller(
            person: person.id, member: person.member, roles: person.knownRoles, tier: .bearer,
            key: nil, evidence: transaction)
        var request = AccessRequest(caller, purpose: intake.purpose(caller), workstation: "intake")
        request.isInterface = true
        return request
    }
}

extension ImportWorker: PendingWriteObserver {
    package func notePending(_ transactions: [UnverifiedTransaction]) { note([]) }
}
