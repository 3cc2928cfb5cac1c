import Glibc
import LedgerRuntime
import NodeSupport
import Vault

/// The health of a node's storage backends, and the usage of those that are folders.
package struct StorageReport: Sendable {
    package let providers: [Backend]
    /// Fragments per pack, and how many are needed to rebuild it.
    package let fragments: Int
    package let needed: Int
    /// Free on the disk of the data directory; `nil` where the system does not say.
    package let freeBytes: UInt64?
    package let scrub: ScrubReport

    /// One place that keeps fragments.
    package struct Backend: Sendable {
        package let name: String
        package let jurisdiction: String?
        /// `folder` of this machine, `bucket`, `ipfs`, or `node` of another member.
        package let kind: String
        /// Whether its folder can be read, or its newest request was answered.
        package fileprivate(set) var isThere: Bool
        /// Its fragment count and size; only for folders that were scanned.
        package fileprivate(set) var counted: (fragments: Int, bytes: UInt64)?
        /// Counts since startup: corrupt fragments, missing fragments and failed calls.
        package let wrong: Int
        package let missing: Int
        package let failures: Int
        /// The fragment that was wrong or missing last.
        package let lastFragment: String?
        /// Why the newest call failed.
        package let problem: String?
        /// Whether it is being drained, and whether that is complete.
        package fileprivate(set) var isDraining = false
        package fileprivate(set) var isDrained = false
    }

    static func kind(_ backend: ProviderStanding?) -> String {
        guard let backend else { return "bucket" }
        if backend.isPinning { return "ipfs" }
        return backend.isPeer ? "node" : backend.isNear ? "folder" : "bucket"
    }

    /// Most files counted per backend, which limits a scan to a few seconds.
    package static let filesMax = 500_000

    /// - Parameter counting: looks into folders, which takes some microseconds a file.
    package init(_ node: CairnNode, counting: Bool) {
        fragments = node.vault.code.count
        needed = node.vault.code.dataShards
        freeBytes = FileSystem.freeBytes(at: node.configuration.directory.path)
        let scrub = node.upkeep.report
        self.scrub = scrub
        providers = node.vault.providers.map { standing in
            var provider = Backend(
                name: standing.name, jurisdiction: standing.jurisdiction,
                kind: StorageReport.kind(standing), isThere: standing.problem == nil,
                wrong: standing.wrong, missing: standing.missing, failures: standing.failures,
                lastFragment: standing.lastFragment, problem: standing.problem)
            provider.isDraining = scrub.draining?.providers.contains(standing.name) ?? false
            provider.isDrained = scrub.drained.contains(standing.name)
            // Skip a failing folder, since scanning it could hang.
            if counting, standing.isNear, standing.problem == nil {
                provider.counted = StorageReport.count(standing.place)
                provider.isThere = provider.counted != nil
            }
            return provider
        }
    }

    private static func count(_ path: String) -> (fragments: Int, bytes: UInt64)? {
        guard let journalled = try? DirectoryProvider(name: path, path: path).journalled(),
            let folders = names(path)
        else { return nil }
        var count = journalled.count
        var bytes = UInt64(journalled.values.reduce(0, +))
        for folder in folders where folder.utf8.count == 2 {
            for file in names("\(path)/\(folder)") ?? [] where count < filesMax {
                guard let size = size("\(path)/\(folder)/\(file)") else { continue }
                count += 1
                bytes += size
            }
        }
        return (count, bytes)
    }

    /// A file's size; `nil` where it cannot be opened.
    private static func size(_ path: String) -> UInt64? {
        let descriptor = open(path, O_RDONLY | O_CLOEXEC)
        guard descriptor >= 0 else { return nil }
        defer { close(descriptor) }
        return UInt64(clamping: lseek(descriptor, 0, SEEK_END))
    }

    /// Names in a folder, without those that begin with a dot; `nil` where it cannot be read.
    private static func names(_ path: String) -> [String]? {
        (try? FileSystem.names(in: path))?.filter { !$0.hasPrefix(".") }
    }
}
