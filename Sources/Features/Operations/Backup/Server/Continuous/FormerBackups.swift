package import CairnKit

/// Continuous backups that the node no longer writes to. They lack its later writes, and erasures
/// do not reach them. `DIR/backup-targets` has all its targets, one per line.
package struct FormerBackups: BackgroundWorker {
    private let targets: [String]
    private let node: Identifier
    private let retries: RetryQueue<String>

    private static let timeout = Duration.seconds(3)

    /// Notes the current target, if any, and watches the others.
    package static func watch(at node: CairnNode, besides current: BackupLocation?) throws {
        let directory = node.configuration.directory
        if let current { try note(current, in: directory) }
        let others = try targets(in: directory).filter {
            $0.prefix { $0 != "?" } != current?.target.prefix { $0 != "?" }
        }
        guard !others.isEmpty else { return }
        node.services.add(
            FormerBackups(
                targets: others, node: node.identity.node,
                retries: RetryQueue("former-backups", node.services)),
            as: (any BackgroundWorker).self)
    }

    static func note(_ location: BackupLocation, in directory: DataDirectory) throws {
        let known = try targets(in: directory)
        guard !known.contains(location.target) else { return }
        try FileSystem.writePrivate(
            (known + [location.target]).flatMap { ($0 + "\n").utf8 }, to: directory.backupTargets)
    }

    private static func targets(in directory: DataDirectory) throws -> [String] {
        let bytes = try FileSystem.readIfPresent(directory.backupTargets, limitBytes: 1 << 16) ?? []
        return String(decoding: bytes, as: UTF8.self).split(whereSeparator: \.isNewline).map(
            String.init)
    }

    /// The names of those that still exist, or may.
    package func remaining() async -> [String] {
        var names: [String] = []
        for target in targets {
            do { if try await backup(at: target) == nil { continue } } catch {
                FailureLog.note("reading a former backup", error)
            }
            names.append(String(target.prefix { $0 != "?" }))
        }
        return names
    }

    private func backup(at target: String) async throws -> BackupListing? {
        let listing = try await withTimeout(Self.timeout) {
            try await BackupLocation(target).listing()
        }
        return listing.base.map { node.bytes.starts(with: $0.node) } == true ? listing : nil
    }

    /// Marks each, so that a restore does not take it for complete. A folder may be mounted later.
    package func run(_ environment: WorkerEnvironment) async {
        await retries.run(startingWith: targets) { target in
            guard let listing = try await backup(at: target), let base = listing.base else {
                return retries.add(target, after: .minutes(1))
            }
            guard listing.newest(.abandoned) == nil else { return }
            try await BackupLocation(target).log.put(base.with(.abandoned).name, [0])
        }
    }
}

extension DataDirectory {
    /// See ``FormerBackups``.
    package var backupTargets: String { path + "/backup-targets" }
}
