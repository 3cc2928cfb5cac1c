import Glibc
package import LedgerCore
package import Vault

/// The operator's changes to the backends' labels. They need no running node.
package struct BackendTakeover: Sendable {
    private let directory: DataDirectory

    /// For the backends of a data directory.
    package init(_ directory: DataDirectory) { self.directory = directory }

    /// Declares that whatever is at a backend's place now is that backend. The node then takes it
    /// into service and writes the fragments that it lacks.
    ///
    /// - Returns: `false`, and changes nothing, if the backend has its current label already.
    /// - Throws: `NodeError.conflict` if it is another backend, or has another owner.
    @discardableResult
    package func provide(_ backend: any StorageBackend) async throws -> Bool {
        let expected =
            try StorageState.read(directory) ?? StorageState(member: "", node: "", key: [])
        let verdict = try await BackendOwnership(expected, in: directory).examine(backend)
        switch verdict {
        case .current: return false
        case .foreign, .misplaced, .superseded: throw refusal(verdict, backend)
        case .unlabelled, .damaged, .blank, .formerOwner, .outdated:
            try Self.takeNewDisk(backend)
            try await BackendLabel(backend: backend.name).write(to: backend)
            return true
        }
    }

    /// Makes a stopped or restored node the owner, so that all former owners stop. Backends that
    /// are unreachable or empty are left to the node.
    ///
    /// - Throws: `NodeError.conflict`, and changes nothing, for a foreign or swapped backend.
    package func claim(
        _ backends: [any StorageBackend], member: Identifier, node: Identifier, labelKey: [UInt8]
    ) async throws {
        var state = StorageState(member: "\(member)", node: "\(node)", key: labelKey)
        var found: [any StorageBackend] = []
        for backend in backends {
            let bytes: [UInt8]?
            do {
                bytes = try await backend.get(BackendLabelFile.name, nil)
                if bytes == nil, try await Self.isEmpty(backend) {
                    try Self.takeNewDisk(backend)
                    continue
                }
            } catch VaultError.away { continue }
            if let label = bytes.flatMap(BackendLabel.decode),
                case let verdict = state.judge(state.check(label), of: backend.name, floor: nil),
                verdict != .damaged
            {
                if verdict == .foreign || label.backend != backend.name {
                    throw refusal(verdict, backend)
                }
                state.serial = max(state.serial, label.owner?.serial ?? 0, label.owner?.epoch ?? 0)
            }
            found.append(backend)
        }
        state.epoch = state.advance().serial
        let owner = state.advance()
        try state.write(in: directory)
        for backend in found {
            try await state.label(of: backend.name, owner: owner).write(to: backend)
        }
    }

    /// A new file system is root's. A command that root started can write there, but the node could
    /// not. Anybody else's attempt fails, and so does the write that follows.
    private static func takeNewDisk(_ backend: any StorageBackend) throws {
        var status = stat()
        guard backend.isNear, stat(backend.place, &status) == 0, status.st_uid == 0,
            try FileSystem.names(in: backend.place).allSatisfy({ $0 == "lost+found" })
        else { return }
        _ = chown(backend.place, geteuid(), getegid())
    }

    private static func isEmpty(_ backend: any StorageBackend) async throws -> Bool {
        var cursor: String?
        repeat {
            let page = try await backend.list(after: cursor)
            guard page.names.isEmpty else { return false }
            cursor = page.next
        } while cursor != nil
        return true
    }

    private func refusal(_ verdict: LabelVerdict, _ backend: any StorageBackend) -> NodeError {
        NodeError(
            .conflict, "storage backend \(backend.name) is not this node's to use",
            hint: verdict.problem(of: backend, in: directory) ?? "")
    }
}
