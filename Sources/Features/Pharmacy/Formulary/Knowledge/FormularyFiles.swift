import CairnKit
import Glibc

/// A node's formulary: its own or the starter set, and the site's additions.
final class FormularyFiles: Sendable {
    static let base = "formulary.txt"
    static let additions = "formulary.csv"

    private let folder: String
    private let loaded = Mutex<(stamps: [Int], knowledge: DrugKnowledge)?>(nil)
    /// By a medicine's name, for the files with these stamps. An import repeats few names, and an
    /// unknown word is compared with every known one.
    private let classes = Mutex<(stamps: [Int], known: [String: Set<String>])>(([], [:]))
    /// Some 1 MB.
    private static let classesMax = 10_000

    init(folder: String) { self.folder = folder }

    /// They change with any file; empty if there is none.
    var stamps: [Int] {
        [Self.base, Self.additions].flatMap { name -> [Int] in
            var status = stat()
            return stat("\(folder)/\(name)", &status) == 0
                ? [status.st_ctim.tv_sec, status.st_ctim.tv_nsec, status.st_size] : []
        }
    }

    /// After a faulty edit the last good one stays, and every check says so.
    func current() throws -> DrugKnowledge {
        try loaded.withLock { loaded in
            let stamps = stamps
            if let loaded, loaded.stamps == stamps { return loaded.knowledge }
            var knowledge: DrugKnowledge
            do { knowledge = try read() } catch {
                knowledge = try loaded?.knowledge ?? .starter()
                knowledge.fault = "The site's latest change to the formulary: \(error)."
            }
            loaded = (stamps, knowledge)
            return knowledge
        }
    }

    /// The sensitivity classes with which the current formulary labels a medicine.
    func classes(ofMedicine name: String) throws -> Set<String> {
        let stamps = stamps
        return try classes.withLock { cache in
            if cache.stamps != stamps || cache.known.count > Self.classesMax {
                cache = (stamps, [:])
            }
            let found = try cache.known[name] ?? current().classes(ofMedicine: name)
            cache.known[name] = found
            return found
        }
    }

    /// - Parameter paths: files to read in place of those of these names.
    func read(with paths: [String: String] = [:]) throws -> DrugKnowledge {
        var knowledge: DrugKnowledge?
        for name in [Self.base, Self.additions] {
            let path = paths[name] ?? "\(folder)/\(name)"
            guard paths[name] != nil || FileSystem.exists(path) else { continue }
            let file = try FileSystem.read(path, limitBytes: DrugKnowledge.fileBytesMax)
            do {
                knowledge =
                    try name == Self.base ? DrugKnowledge(file: file) : knowledge ?? .starter()
                if name == Self.additions {
                    try knowledge?.extend(csv: file, isInstalled: paths[name] == nil)
                }
            } catch { throw FormularyFault("\(paths[name] ?? name): \(error)") }
        }
        return try knowledge ?? .starter()
    }
}
