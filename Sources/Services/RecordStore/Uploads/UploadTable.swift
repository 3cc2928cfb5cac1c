import LedgerCore
import NodeSupport
import Synchronization
import Vault

/// This node's unfinished uploads. Each serves one request at a time; a new request interrupts the
/// previous one, which the client has given up on.
final class UploadTable: Sendable {
    private struct State {
        /// The value is `nil` for a draft not loaded since the start.
        var drafts: [Identifier: UploadDraft?] = [:]
        /// Interrupts each upload's current request.
        var interrupts: [Identifier: @Sendable () -> Void] = [:]

        func requireRoom(for person: Identifier) throws {
            let own = drafts.values.count { $0?.sidecar.author == person }
            guard drafts.count < FileLimits.uploadsMax, own < FileLimits.onesUploadsMax else {
                throw NodeError(
                    .busy, "\(drafts.count) uploads are unfinished, \(own) of them yours",
                    hint: "finish or cancel some; the oldest expire automatically")
            }
        }
    }

    private let vault: Vault
    private let state = Mutex(State())
    private let turns = KeyedMutex()

    /// Finds those that were unfinished when the node ended.
    init(_ vault: Vault) throws {
        self.vault = vault
        let unfinished = try vault.unfinishedUploads()
        state.withLock { state in
            for id in unfinished { state.drafts[id] = .some(nil) }
        }
    }

    var ids: [Identifier] { state.withLock { $0.drafts.keys.sorted() } }

    /// Whether a request is under way.
    func isServing(_ id: Identifier) -> Bool { state.withLock { $0.interrupts[id] != nil } }

    /// - Throws: `NodeError.busy` where there are too many, or too many of this person's.
    func requireRoom(for person: Identifier) throws {
        try state.withLock { try $0.requireRoom(for: person) }
    }

    /// - Throws: as `requireRoom`: others may have begun meanwhile.
    func add(_ draft: UploadDraft) throws {
        try state.withLock { state in
            try state.requireRoom(for: draft.sidecar.author)
            state.drafts[draft.upload.locator] = draft
        }
    }

    /// Runs `body` with exclusive access to an upload; `nil` if there is no such upload.
    ///
    /// - Parameter interrupt: makes `body` end soon, keeping its progress.
    func with<Result>(
        _ id: Identifier, interrupt: @escaping @Sendable () -> Void,
        _ body: (inout UploadDraft) async throws -> Result
    ) async throws -> Result? {
        state.withLock { $0.interrupts[id] }?()
        let turn = await turns.take([id.description])
        defer { turn.end() }
        guard var draft = try await find(id) else { return nil }
        state.withLock { $0.interrupts[id] = interrupt }
        defer {
            state.withLock { state in
                state.interrupts[id] = nil
                if draft.hasEnded {
                    state.drafts[id] = nil
                } else {
                    state.drafts[id] = draft
                }
            }
        }
        return try await body(&draft)
    }

    private func find(_ id: Identifier) async throws -> UploadDraft? {
        guard let known = state.withLock({ $0.drafts[id] }) else { return nil }
        if let known { return known }
        if var upload = try vault.resumable(id) {
            do {
                if let draft = try await UploadDraft(resuming: upload) { return draft }
            } catch VaultError.damaged {
                // Its parameters are unreadable, so abandon it.
            }
            try await upload.abandon()
        }
        state.withLock { _ = $0.drafts.removeValue(forKey: id) }
        return nil
    }
}
