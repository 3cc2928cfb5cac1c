import FoundationEssentials
import Identity

/// Which files a load sends, in which order. It holds names and sizes, never content.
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

        /// The whole of a FHIR file, as JSON.
        package func json(max: Int = Loader.jsonBytesMax) throws(ClientError) -> [UInt8] {
            let bytes = try OpenFile(path).readAll(max: max)
            guard let xml else { return bytes }
            return try xml.json(bytes, of: path)
        }
    }

    /// A file that could not be read.
    package struct Unreadable: Sendable {
        package let path: String
        package let error: ClientError
    }

    package private(set) var phases: [Phase: [File]] = [:]
    package private(set) var unreadable: [Unreadable] = []
    package private(set) var sizeBytes = 0
    private let asDocuments: Bool
    private let xml: (any XMLConverter.Type)?

    package var fileCount: Int { phases.values.reduce(0) { $0 + $1.count } }

    /// Scans files and, recursively, folders. Inside folders, it skips dot files and symbolic links
    /// to folders.
    ///
    /// - Parameter asDocuments: treats every file as a document, whatever it contains.
    package init(paths: [String], asDocuments: Bool = false, xml: (any XMLConverter.Type)? = nil) {
        self.asDocuments = asDocuments
        self.xml = xml
        for path in paths { add(path, isNamed: true) }
        for phase in Phase.allCases {
            phases[phase]?.sort { LoadPlan.precedes($0, $1) }
        }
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
            phases[LoadPlan.phase(of: file), default: []].append(file)
            sizeBytes += size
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
