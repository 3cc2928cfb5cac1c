import FHIR
import FoundationEssentials
import Identity

/// Which files a load sends, in which order. Files on disk are read when they are sent.
package struct LoadPlan: Sendable {
    /// Groups of files that may be sent concurrently. Phases run in order, because later files
    /// refer to earlier ones.
    package enum Phase: Int, Sendable, CaseIterable {
        /// Batches about hospitals and practitioners, one after the other in order of name.
        case information
        case batches, transactions, resources, documents
    }

    package struct File: Sendable {
        package let path: String
        package fileprivate(set) var kind: FileKind
        package let sizeBytes: Int
        /// Set for a file in FHIR XML.
        package var xml: (any XMLConverter.Type)?
        /// Set for a FHIR file in gzip.
        fileprivate var gzip: (any GzipReader.Type)?
        /// Set for NDJSON that is in memory, whose path is only a name.
        fileprivate var content: [UInt8]?

        /// Opens its content, decompressed.
        package func open() throws(ClientError) -> any ByteReader {
            if let content { return MemoryReader(content) }
            guard let gzip else { return try OpenFile(path) }
            return try gzip.init(path)
        }

        /// The whole of a FHIR file, as JSON.
        package func json(max: Int = Loader.jsonBytesMax) throws(ClientError) -> [UInt8] {
            guard gzip == nil else { return try decompressed(max: max) }
            let bytes = try OpenFile(path).readAll(max: max)
            guard let xml else { return bytes }
            return try xml.json(bytes, of: path)
        }

        private func decompressed(max: Int) throws(ClientError) -> [UInt8] {
            let reader = try open()
            var bytes: [UInt8] = []
            while bytes.count <= max {
                let more = try reader.read(max: FileChunks.sizeBytes)
                if more.isEmpty { return bytes }
                bytes += more
            }
            throw .file(path: path, cause: "decompresses to more than \(max >> 20) MiB")
        }
    }

    /// A file that could not be read.
    package struct Unreadable: Sendable {
        package let path: String
        package let error: ClientError
    }

    package private(set) var phases: [Phase: [File]] = [:]
    package private(set) var unreadable: [Unreadable] = []
    private(set) var manifests: [ExportManifest] = []
    private let asDocuments: Bool
    private let xml: (any XMLConverter.Type)?
    private let gzip: (any GzipReader.Type)?

    package var sizeBytes: Int { phases.values.joined().reduce(0) { $0 + $1.sizeBytes } }
    package var fileCount: Int { phases.values.reduce(0) { $0 + $1.count } }

    /// Scans files and, recursively, folders. Inside folders, it skips dot files and symbolic links
    /// to folders.
    ///
    /// - Parameter asDocuments: treats every file as a document, whatever it contains.
    package init(
        paths: [String], asDocuments: Bool = false, xml: (any XMLConverter.Type)? = nil,
        gzip: (any GzipReader.Type)? = nil
    ) {
        self.asDocuments = asDocuments
        self.xml = xml
        self.gzip = gzip
        for path in paths { add(path, isNamed: true) }
        for manifest in manifests { addFiles(of: manifest) }
        for phase in Phase.allCases {
            phases[phase]?.sort { LoadPlan.precedes($0, $1) }
        }
    }

    /// A plan for NDJSON that is in memory.
    package init(ndjson files: [(name: String, content: [UInt8])]) {
        self.init(paths: [])
        phases[.resources] = files.map {
            File(path: $0.name, kind: .lines, sizeBytes: $0.content.count, content: $0.content)
        }
    }

    /// Leaves out the files with these paths.
    package mutating func remove(where isLeftOut: (_ path: String) -> Bool) {
        phases = phases.mapValues { $0.filter { !isLeftOut($0.path) } }
        manifests.removeAll { isLeftOut($0.path) }
    }

    /// Adds the files that a manifest lists, from its folder. Clients often rename them, so if one
    /// is missing, it adds all NDJSON there; the load then compares the counts.
    private mutating func addFiles(of manifest: ExportManifest) {
        func standardized(_ path: String) -> String { URL(filePath: path).standardized.path }
        let folder = manifest.folder
        let present = Set(
            (try? FileManager.default.contentsOfDirectory(atPath: folder + ".")) ?? [])
        let found = manifest.output.map { $0.fileNames.first(where: present.contains) }
        var names = Set(found.compactMap(\.self))
        if found.contains(nil) {
            names.formUnion(present.filter { !$0.hasPrefix(".") && Self.isNDJSON($0) })
        }
        let added = Set(
            (phases.values.joined().map(\.path) + unreadable.map(\.path)).map(standardized))
        let others = Set((manifest.deleted + manifest.errors).flatMap(\.fileNames))
        let paths = names.subtracting(others).sorted().map { folder + $0 }
        for path in paths where !added.contains(standardized(path)) { addFile(path) }
        let excluded = Set(others.map { standardized(folder + $0) })
        if !excluded.isEmpty { remove { excluded.contains(standardized($0)) } }
    }

    private static func isNDJSON(_ name: String) -> Bool {
        [".ndjson", ".jsonl", ".ndjson.gz", ".jsonl.gz"].contains(
            where: name.lowercased().hasSuffix)
    }

    /// A JSON or NDJSON file in gzip, also where its name does not end in `.gz`.
    private func compressed(_ path: String, sizeBytes: Int) throws(ClientError) -> File? {
        let isLines = Self.isNDJSON(path)
        guard let gzip, !asDocuments,
            isLines || [".json", ".json.gz"].contains(where: path.lowercased().hasSuffix)
        else { return nil }
        let isGzip = try OpenFile(path).read(max: 2) == [0x1f, 0x8b]
        guard isGzip || path.lowercased().hasSuffix(".gz") else { return nil }
        var file = File(path: path, kind: .lines, sizeBytes: sizeBytes, gzip: gzip)
        if !isLines { file.kind = .of(json: try file.json(max: JSONLimits.sizeBytesMax)) }
        return file
    }

    private mutating func add(_ path: String, isNamed: Bool) {
        let manager = FileManager.default
        var isFolder = false
        guard manager.fileExists(atPath: path, isDirectory: &isFolder) else {
            unreadable.append(
                Unreadable(path: path, error: .file(path: path, cause: "does not exist")))
            return
        }
        guard isFolder else { return addFile(path) }
        if !isNamed, (try? manager.destinationOfSymbolicLink(atPath: path)) != nil { return }
        guard let names = try? manager.contentsOfDirectory(atPath: path) else {
            unreadable.append(
                Unreadable(path: path, error: .file(path: path, cause: "cannot be listed")))
            return
        }
        let folder = path.hasSuffix("/") ? path : path + "/"
        for name in names.sorted() where !name.hasPrefix(".") {
            add(folder + name, isNamed: false)
        }
    }

    private mutating func addFile(_ path: String) {
        do throws(ClientError) {
            let size = try OpenFile(path).sizeBytes
            if let file = try compressed(path, sizeBytes: size) {
                return phases[LoadPlan.phase(of: file), default: []].append(file)
            }
            let kind = asDocuments ? .document : try FileKind.of(path: path)
            // Wallets often lie beside the data, and loading one would expose its keys to readers.
            guard kind != .document || !SecretFile.hasKeys(path) else {
                throw ClientError.file(path: path, cause: "contains secret keys and was not loaded")
            }
            var file = File(path: path, kind: kind, sizeBytes: size)
            if kind == .document, !asDocuments, let xml,
                xml.recognises(try OpenFile(path).read(max: xml.headBytes))
            {
                file.xml = xml
                file.kind = .of(json: try file.json())
            }
            if kind == .resource, let manifest = ExportManifest(file) {
                return manifests.append(manifest)
            }
            phases[LoadPlan.phase(of: file), default: []].append(file)
        } catch {
            unreadable.append(Unreadable(path: path, error: error))
        }
    }

    private static func phase(of file: File) -> Phase {
        switch file.kind {
        case .batch: rank(file) < 2 ? .information : .batches
        case .transaction: .transactions
        case .bundle, .resource, .lines: .resources
        case .document: .documents
        }
    }

    /// Hospitals before practitioners, who work there, before everything else.
    private static func rank(_ file: File) -> Int {
        let name = LoadPlan.name(file.path).lowercased()
        if name.contains("hospital") { return 0 }
        return name.contains("practitioner") ? 1 : 2
    }

    private static func precedes(_ left: File, _ right: File) -> Bool {
        (rank(left), name(left.path), left.path) < (rank(right), name(right.path), right.path)
    }

    /// The last part of a path.
    package static func name(_ path: String) -> String {
        path.split(separator: "/").last.map(String.init) ?? path
    }
}
