import CairnKit
import Glibc
import Terminology

/// The catalogue in force: the site's file, read again when it changes, or else the starter.
final class CatalogueStore: HealthSource, TermSource {
    static let fileName = "test-catalogue.txt"
    static var starterBytes: [UInt8] { PackageResources.test_catalogue_txt }
    private static let starter = Result { try CatalogueFile.read(starterBytes) }

    private let path: String
    private let state: Mutex<(version: [Int], catalogue: Catalogue, isStale: Bool)>

    /// - Throws: `NodeError` if the site's file is invalid.
    init(_ directory: DataDirectory) throws {
        path = directory.path + "/" + Self.fileName
        state = Mutex((Self.version(path), try Self.read(path), false))
    }

    /// After an invalid edit this stays the last valid catalogue, so that results are still
    /// flagged.
    var current: Catalogue {
        state.withLock { state in
            let version = Self.version(path)
            guard version != state.version else { return state.catalogue }
            do { state = (version, try Self.read(path), false) } catch {
                FailureLog.note("reading the test catalogue", error)
                state.version = version
                state.isStale = true
            }
            return state.catalogue
        }
    }

    var healthWarnings: [String] {
        _ = current
        return state.withLock { $0.isStale }
            ? ["the test catalogue is invalid, so the previous one is in use"] : []
    }

    func terms(of kind: TermKind) -> [Term] {
        guard kind == .test else { return [] }
        return current.entries.flatMap { entry in
            ([entry.name] + entry.synonyms).map {
                Term(system: Catalogue.loinc, code: entry.code, display: $0)
            }
        }
    }

    private static func version(_ path: String) -> [Int] {
        var status = stat()
        guard stat(path, &status) == 0 else { return [] }
        let inode = Int(truncatingIfNeeded: status.st_ino)
        return [inode, status.st_size, status.st_ctim.tv_sec, status.st_ctim.tv_nsec]
    }

    static func read(_ path: String) throws -> Catalogue {
        try FileSystem.readIfPresent(path, limitBytes: CatalogueFile.bytesMax)
            .map { try CatalogueFile.read($0, named: path) } ?? starter.get()
    }
}

extension AccessControl {
    var testCatalogue: Catalogue { services[CatalogueStore.self].current }
}
