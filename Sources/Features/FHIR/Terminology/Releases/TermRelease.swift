import CairnKit

/// One release of a terminology, read from its publisher's files.
struct TermRelease {
    let system: TermSystem
    var version: String?
    /// `TermEntry` lines.
    private(set) var lines: [UInt8] = []
    /// What the files lacked.
    var warning: String?

    init(_ system: TermSystem, version: String? = nil) {
        self.system = system
        self.version = version
    }

    mutating func add(_ entry: TermEntry) { lines += entry.line }

    /// The releases in a file, a folder or a zip archive.
    static func all(at path: String) throws -> [TermRelease] {
        guard FileSystem.exists(path) else {
            throw CommandFailure.usage("\(path) does not exist", hint: "check the path")
        }
        let files = try ReleaseFile.all(at: path)
        let releases =
            if let file = files.first, file.path == path { try read(file) } else { try read(files) }
        guard !releases.isEmpty else {
            throw CommandFailure.usage(
                "\(path) holds no terminology that Cairn reads",
                hint: "give ICD-10-CM's tabular XML, RXNCONSO.RRF, Loinc.csv or a SNOMED CT RF2 "
                    + "snapshot in UTF-8, or the folder or zip file of one release")
        }
        return releases
    }

    /// A single file is recognised by its content, and brings the files that belong to it.
    private static func read(_ file: ReleaseFile) throws -> [TermRelease] {
        let head = try file.head()
        if head.hasPrefix("PK") { return try read(ZipReader(file).members()) }
        if ICD10CM.recognises(head) { return [try ICD10CM.read(file)] }
        if LOINC.recognises(head) { return [try LOINC.read(file)] }
        func siblings(in path: String = "") throws -> [ReleaseFile] {
            let folder = file.path.lastIndex(of: "/").map { String(file.path[..<$0]) }
            return try ReleaseFile.all(at: (folder ?? ".") + path, depth: 1)
        }
        if RxNorm.recognises(head) {
            return [try RxNorm.read(file, siblings().first { $0.name == RxNorm.relationsName })]
        }
        if file.name.hasPrefix("sct2_") {
            return try SNOMED.read(siblings() + siblings(in: "/../Refset/Language")).map { [$0] }
                ?? []
        }
        return file.name.hasPrefix("rxn")
            ? try read(siblings().filter { $0.name.hasPrefix("rxn") }) : []
    }

    private static func read(_ files: [ReleaseFile]) throws -> [TermRelease] {
        /// Releases also have extracts under the same name, in the folder `subset`.
        func named(_ name: String, subset: String) throws -> ReleaseFile? {
            let all = files.filter { $0.name == name }
            let whole = all.filter { !$0.path.lowercased().contains("/\(subset)/") }
            return try only(whole.isEmpty ? all : whole)
        }
        let tabular = try only(
            files.filter { try $0.name.hasSuffix(".xml") && ICD10CM.recognises($0.head()) })
        let table =
            try named("loinc.csv", subset: "accessoryfiles")
            ?? only(files.filter { $0.name == "loinctablecore.csv" })
        let drugs = try named("rxnconso.rrf", subset: "prescribe").map {
            try RxNorm.read($0, named(RxNorm.relationsName, subset: "prescribe"))
        }
        let loinc = try table.map {
            try LOINC.read(
                $0, answers: named("answerlist.csv", subset: "panelsandforms"),
                parts: named("part.csv", subset: "panelsandforms"))
        }
        return try [tabular.map(ICD10CM.read), drugs, loinc, SNOMED.read(files)]
            .compactMap { $0 }
    }

    private static func only(_ files: [ReleaseFile]) throws -> ReleaseFile? {
        guard files.count < 2 else {
            throw CommandFailure.usage(
                "\(files[0].path) and \(files[1].path) are two releases of one terminology",
                hint: "give the one to import")
        }
        return files.first
    }
}
