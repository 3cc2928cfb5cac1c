import FHIR
import LedgerCore

/// One piece of work for one worker.
enum LoadWork: Sendable {
    /// A bundle that is sent whole.
    case file(LoadPlan.File)
    /// One resource, with the hash of its file. `source` is its place in a parsed bundle or array.
    case entry(LoadPlace, file: Digest, content: [UInt8], source: JSONView?)
    case document(LoadPlan.File)
    /// Unreadable input, reported as a failure at its position.
    case unreadable(LoadPlace, ClientError, sizeBytes: Int)

    var place: LoadPlace {
        switch self {
        case .file(let file), .document(let file): LoadPlace(file.path)
        case .entry(let place, _, _, _), .unreadable(let place, _, _): place
        }
    }
}

/// Cuts the files of a phase into pieces of work, one file open at a time.
struct LoadWorkReader {
    private var files: ArraySlice<LoadPlan.File>
    private var lines: NDJSONReader?
    private var entries: ArraySlice<LoadWork> = []
    private(set) var pages = ResultPages()

    init(_ files: [LoadPlan.File]) { self.files = files[...] }

    mutating func next() -> LoadWork? {
        while true {
            if let entry = entries.popFirst() { return entry }
            if lines != nil {
                if let line = lines?.next() { return line }
                lines = nil
            }
            guard let file = files.popFirst() else { return nil }
            do throws(ClientError) {
                switch file.kind {
                case .batch, .transaction: return .file(file)
                case .resource:
                    let bytes = try file.json()
                    return .entry(
                        LoadPlace(file.path), file: Digest.sha256(bytes),
                        content: ByteOrderMark.dropped(bytes), source: nil)
                case .document: return .document(file)
                case .bundle: entries = try split(file)[...]
                case .lines: lines = try NDJSONReader(file)
                }
            } catch {
                let place = LoadPlace(file.path)
                return .unreadable(place, error, sizeBytes: file.sizeBytes)
            }
        }
    }

    /// The resources of an array, or of a bundle that is not a request.
    private mutating func split(_ file: LoadPlan.File) throws(ClientError) -> [LoadWork] {
        let bytes = try file.json(max: JSONLimits.sizeBytesMax)
        let digest = Digest.sha256(bytes)
        let root: JSONView
        do throws(JSONError) {
            root = try JSONDocument(input: bytes).root
        } catch {
            throw .file(path: file.path, cause: error.description)
        }
        if root.kind == .array {
            return root.elements.enumerated().map { index, resource in
                let place = LoadPlace(file.path, .element(index))
                guard resource["resourceType"]?.isString("Bundle") != true else {
                    let cause = "is a Bundle inside an array; save each Bundle as its own file"
                    return .unreadable(place, .file(path: file.path, cause: cause), sizeBytes: 0)
                }
                return .entry(
                    place, file: digest, content: Array(resource.rawBytes), source: resource)
            }
        }
        pages.add(root)
        let isHistory = root["type"]?.isString("history") == true
        var work = [LoadWork]()
        let entries = root["entry"].map { Array($0.elements) } ?? []
        let parts = BundleParts(entries)
        for (index, entry) in entries.enumerated() where !Self.isNotice(entry) {
            guard let resource = entry["resource"] ?? (isHistory ? Self.deletion(entry) : nil)
            else {
                if isHistory { throw Self.unversioned(file, entry: index) }
                continue
            }
            // A history lists the newest version first, which the oldest would overwrite.
            guard !isHistory || SourceVersion(statedBy: resource) != nil else {
                throw Self.unversioned(file, entry: index)
            }
            let place = LoadPlace(file.path, .entry(index))
            let content: [UInt8]
            do throws(Edits.Failure) {
                content = try parts.content(of: entry, resource)
            } catch {
                throw .file(path: file.path, cause: "Bundle.entry[\(index)]: \(error)")
            }
            work.append(.entry(place, file: digest, content: content, source: resource))
        }
        return work
    }

    /// Whether an entry of a search's page only informs. One that warns of a failure is refused.
    private static func isNotice(_ entry: JSONView) -> Bool {
        entry["search"]?["mode"]?.isString("outcome") == true
            && (entry["resource"]?.items("issue") ?? []).allSatisfy {
                $0["severity"]?.isString("information") == true
            }
    }

    private static func unversioned(_ file: LoadPlan.File, entry: Int) -> ClientError {
        .file(
            path: file.path,
            cause: "is a history, but Bundle.entry[\(entry)] does not say which version it is")
    }

    /// The resource that stands for a deletion in a history.
    private static func deletion(_ entry: JSONView) -> JSONView? {
        guard entry["request"]?["method"]?.isString("DELETE") == true,
            let url = entry["request"]?["url"]?.string
        else { return nil }
        let type: String
        let id: String
        switch ReferenceTarget(url) {
        case .relative(let name, let key, _), .absolute(_, let name?, let key?):
            type = name
            id = key
        default: return nil
        }
        let tag = entry["response"]?["etag"]?.string
        let meta = JSONObject([
            "versionId": tag.map { String($0.trimmingPrefix("W/").filter { $0 != "\"" }) },
            "lastUpdated": entry["response"]?["lastModified"], "deleted": true,
        ])
        return try? JSONObject(["resourceType": type, "id": id, "meta": meta]).parsed()
    }
}
