import Contracts
import LedgerCore
import NodeSupport
import Synchronization

/// Receipts of what is read in emergencies while the node's journal takes none: a second one, with
/// space of its own, on another disk where an operator names one.
///
/// They move into the node's journal as soon as that takes them. A crash just then leaves some of
/// them there twice, and loses none.
final class EmergencyReads: Sendable {
    private struct State {
        /// Opened where it is needed first.
        var journal: AccessJournal?
        /// Its last batch that has moved.
        var moved: UInt64 = 0
    }

    private let folder: String
    let reserve: AccessReserve
    private let open: @Sendable (_ folder: String) throws -> AccessJournal
    private let state = Mutex(State())
    /// Who reads in an emergency while this is needed, and until when that lasts at most.
    private let people = Mutex([Identifier: UInt64]())

    /// Where a write waits for the disk.
    private static let thread = SerialThread("cairn.emergency-reads")

    /// - Parameters:
    ///   - reserve: on the same disk.
    ///   - open: makes the folder where there is none.
    init(
        in folder: String, reserve: AccessReserve,
        open: @escaping @Sendable (_ folder: String) throws -> AccessJournal
    ) {
        self.folder = folder
        self.reserve = reserve
        self.open = open
    }

    /// Whether somebody came to know of nobody but whom an emergency opened to them. What is about
    /// no patient goes with it: a search that found nothing, the name of a ward.
    ///
    /// - Parameter receipts: of one request.
    func takes(_ receipts: [WireAccessReceipt], atMs now: UInt64) -> Bool {
        let step = AccessStep.emergency.rawValue
        guard let person = receipts.first.flatMap({ Identifier($0.person) }) else { return false }
        return people.withLock { people in
            if receipts.contains(where: { $0.rule == step }) {
                people[person] = now + Emergencies.lastsMs
            }
            return people[person] ?? 0 > now
                && receipts.allSatisfy { $0.rule == step || $0.subject.isEmpty }
        }
    }

    /// Returns once the receipts are durable.
    func keep(_ receipts: [WireAccessReceipt]) async throws {
        try await withTaskExecutorPreference(EmergencyReads.thread) {
            try state.withLock { state in
                let journal = try state.journal ?? begin()
                // After a failure it is opened anew.
                state.journal = nil
                try journal.append(receipts)
                state.journal = journal
            }
        }
    }

    /// To make a folder takes space, too.
    private func begin() throws -> AccessJournal {
        while true {
            do { return try open(folder) } catch {
                guard reserve.giveBack() else { throw error }
            }
        }
    }

    /// Hands everything over, batch by batch, until one is not taken. Blocking.
    func move(to take: ([WireAccessReceipt]) throws -> Void) throws {
        try state.withLock { state in
            guard FileSystem.exists(folder) else { return }
            let journal = try state.journal ?? open(folder)
            state.journal = journal
            var moved = state.moved
            defer { state.moved = moved }
            try journal.forEach(from: nil) { batch in
                guard batch.number > moved else { return true }
                try take(batch.receipts.map(\.receipt))
                moved = batch.number
                return true
            }
            FileSystem.removeTree(folder)
            state.journal = nil
            moved = 0
        }
    }
}
