import Synchronization
import Threads
import Vault

/// Compares the backends' labels with what this node expects, and remembers the results.
final class BackendOwnership: Sendable {
    /// What the labels have shown.
    struct Findings: Sendable {
        var expected: StorageState
        /// Why backends are out of service.
        var problems: [String: String] = [:]
        /// Backends that may lack fragments, each with a number that changes with every new cause.
        var suspects: [String: Int] = [:]
        /// Suspects that are replacements, and count as empty.
        var replacements: Set<String> = []
        /// Backends that have changed since their labels advanced.
        var changed: Set<String> = []
        /// Backends that are back in service, until the vault is told.
        var returned: Set<String> = []
        /// The labels that name a successor, by backend.
        var successors: [String: String] = [:]
        /// Stays until the process ends, even if the successor's labels go away.
        var supersededForGood: String?
        /// Saves decoding and authenticating a label for each write.
        fileprivate var labels: [String: (bytes: [UInt8], checked: StorageState.CheckedLabel?)] =
            [:]
        /// The latest serials that each backend has had, in ascending order.
        fileprivate var history: [String: [UInt64]] = [:]

        /// More than an hour of advances.
        private static let historyMax = 1_024

        var superseded: String? { supersededForGood ?? successors.values.min() }

        mutating func suspect(_ name: String) { suspects[name, default: 0] += 1 }

        /// Forgets the backends that are not configured. Their fragments must be made elsewhere.
        mutating func keep(only names: Set<String>) {
            for name in expected.serials.keys where !names.contains(name) { suspect(name) }
            expected.serials = expected.serials.filter { names.contains($0.key) }
            expected.inherited.formIntersection(names)
            problems = problems.filter { names.contains($0.key) }
            changed.formIntersection(names)
        }

        fileprivate mutating func judge(
            _ bytes: [UInt8]?, of name: String, floor: UInt64?
        ) -> LabelVerdict {
            guard let bytes else { return .unlabelled }
            if labels[name]?.bytes != bytes {
                let checked = BackendLabel.decode(bytes).map(expected.check)
                labels[name] = (bytes, checked)
            }
            guard let checked = labels[name]?.checked else { return .damaged }
            let verdict = expected.judge(checked, of: name, floor: floor)
            guard let serial = checked.label.owner?.serial else { return verdict }
            if verdict == .outdated, isLate(serial, at: name) { return .formerOwner }
            guard verdict == .current else { return verdict }
            if serial > history[name]?.last ?? 0 {
                history[name] = history[name, default: []].suffix(Self.historyMax - 1) + [serial]
            }
            if expected.serials[name] == nil { suspect(name) }
            expected.serials[name] = max(serial, expected.serials[name] ?? 0)
            expected.inherited.remove(name)
            return verdict
        }

        /// Whether a write that hung, here or at the former primary, has landed on a newer label.
        /// An old copy has a serial that the backend once had; this one was skipped.
        private func isLate(_ serial: UInt64, at name: String) -> Bool {
            guard let seen = history[name], let oldest = seen.first else { return false }
            return serial > oldest && !seen.contains(serial)
        }
    }

    let findings: Mutex<Findings>
    private let directory: DataDirectory
    /// The content of the file.
    private let saved = Mutex<StorageState?>(nil)

    init(_ expected: StorageState, in directory: DataDirectory) {
        findings = Mutex(Findings(expected: expected))
        self.directory = directory
    }

    /// Reads a backend's label. An error also takes the backend out of service.
    func examine(_ backend: any StorageBackend) async throws -> LabelVerdict {
        let floor = findings.withLock { $0.expected.serials[backend.name] }
        let bytes: [UInt8]?
        do { bytes = try await backend.get(BackendLabelFile.name, nil) } catch {
            try Task.checkCancellation()
            throw noteUnreachable(backend, error)
        }
        return note(bytes, at: backend, floor: floor)
    }

    /// Like `examine`, with a timeout; `nil` if the label cannot be read.
    func read(_ backend: any StorageBackend) async -> LabelVerdict? {
        let answer = await Limited.run(seconds: Limits.silenceSeconds) {
            [self] () -> Result<LabelVerdict, any Error> in
            do { return .success(try await examine(backend)) } catch {
                return .failure(error)
            }
        }
        if case .success(let verdict) = answer { return verdict }
        if answer == nil, !Task.isCancelled {
            noteUnreachable(
                backend, VaultError.away(place: backend.name, reason: "requests time out"))
        }
        return nil
    }

    /// Like `examine`, for a directory. Blocking.
    func examine(folder: DirectoryProvider) throws(VaultError) -> LabelVerdict {
        let floor = findings.withLock { $0.expected.serials[folder.name] }
        let path = "\(folder.path)/\(BackendLabelFile.name)"
        let bytes: [UInt8]?
        do { bytes = try Posix.read(path, sizeMax: BackendLabelFile.bytesMax) } catch {
            throw noteUnreachable(folder, error)
        }
        return note(bytes, at: folder, floor: floor)
    }

    /// Throws unless a call may go to a backend with this verdict.
    func admit(
        _ verdict: LabelVerdict, of backend: any StorageBackend, isChange: Bool
    ) throws(VaultError) {
        if let problem = verdict.problem(of: backend, in: directory) {
            throw Self.away(backend, problem)
        }
        guard isChange else { return }
        let superseded = findings.withLock { findings in
            findings.changed.insert(backend.name)
            return findings.superseded
        }
        if let superseded { throw Self.away(backend, superseded) }
    }

    /// Takes a backend out of service because its label cannot be read. Returns the error to throw.
    @discardableResult
    private func noteUnreachable(_ backend: any StorageBackend, _ error: any Error) -> VaultError {
        var reason = "\(error)"
        if case VaultError.away(_, let cause) = error { reason = cause }
        if backend.isNear {
            let replace = LabelVerdict.replaceCommand(backend.name, directory)
            reason += "; if its disk has failed, mount a new one and run \(replace)"
        }
        let away = Self.away(backend, reason)
        findings.withLock { $0.problems[backend.name] = away.description }
        return away
    }

    /// Writes `DIR/storage-state` if it has changed.
    func save() async throws {
        try await BlockingPool.run { [self] in
            try saved.withLock { saved in
                let expected = findings.withLock { $0.expected }
                guard expected != saved else { return }
                try expected.write(in: directory)
                saved = expected
            }
        }
    }

    private func note(
        _ bytes: [UInt8]?, at backend: any StorageBackend, floor: UInt64?
    ) -> LabelVerdict {
        let name = backend.name
        return findings.withLock { findings in
            let verdict = findings.judge(bytes, of: name, floor: floor)
            if let problem = verdict.problem(of: backend, in: directory) {
                findings.problems[name] = Self.away(backend, problem).description
                findings.suspect(name)
                if verdict == .blank { findings.replacements.insert(name) }
                if verdict == .superseded { findings.successors[name] = problem }
            } else if findings.problems.removeValue(forKey: name) != nil {
                findings.successors[name] = nil
                findings.returned.insert(name)
            }
            return verdict
        }
    }

    private static func away(_ backend: any StorageBackend, _ reason: String) -> VaultError {
        .away(place: "storage backend \(backend.name)", reason: reason)
    }
}
