import CairnKit

/// The files that `cairn validate` reads.
enum ResourceFiles {
    /// A file is read into memory.
    private static let bytesMax = 1 << 30

    static func hasResourceName(_ path: String) -> Bool {
        [".json", ".ndjson", ".jsonl", ".xml"].contains(where: path.lowercased().hasSuffix)
    }

    /// A file, or the resource files below a folder.
    static func list(_ path: String) throws -> [String] {
        let plan = LoadPlan(paths: [path], asDocuments: true)
        if let failed = plan.unreadable.first { throw CommandFailure(failed.error) }
        let files = plan.phases.values.joined().map(\.path)
            .filter { $0 == path || hasResourceName($0) }
        guard files.isEmpty else { return files.sorted() }
        throw CommandFailure.usage("\(path) has no JSON or XML file", hint: "name another folder")
    }

    /// By `Type/id`, the resources that have a file of their own and a name that no other has.
    static func targets(in paths: [String]) throws -> [String: JSONView] {
        var found: [String: [JSONView]] = [:]
        for path in Set(try paths.flatMap(list))
        where [".json", ".xml"].contains(where: path.lowercased().hasSuffix) {
            guard case (path, .success(let resource))? = try read(path).first,
                let type = resource.resourceType, type != "Bundle", let id = resource["id"]?.string
            else { continue }
            found["\(type)/\(id)", default: []].append(resource)
        }
        return found.compactMapValues { all in
            all.dropFirst().allSatisfy { $0.matches(all[0], exactly: true) } ? all[0] : nil
        }
    }

    /// The resource of a file, or those of its lines or its array, each with its place.
    static func read(_ path: String) throws -> [(String, Result<JSONView, any Error>)] {
        let bytes = try FileWriting.read(path, bytesMax: bytesMax)
        func parse(_ json: @autoclosure () throws -> [UInt8]) -> Result<JSONView, any Error> {
            Result { try JSONDocument(input: try json()).root }
        }
        if bytes.first(where: { (0x21..<0x80).contains($0) }) == UInt8(ascii: "<") {
            return [(path, parse(try FHIRXML.json(fromXML: bytes)))]
        }
        let whole = parse(bytes)
        if case .success(let root) = whole {
            guard root.kind == .array, root.first != nil else { return [(path, whole)] }
            return root.elements.enumerated().map { ("\(path)[\($0)]", .success($1)) }
        }
        let separator: UInt8 = bytes.contains(0x0a) ? 0x0a : 0x0d
        let lines = bytes.split(separator: separator, omittingEmptySubsequences: false).enumerated()
            .filter { $0.element.contains { $0 > 0x20 } }
        guard lines.count > 1, lines[0].element.last(where: { $0 > 0x20 }) == UInt8(ascii: "}")
        else { return [(path, whole)] }
        return lines.map { number, line in ("\(path):\(number + 1)", parse(Array(line))) }
    }
}

extension FHIRPackage {
    /// Reads an archive, or loose definitions. Throws `CommandFailure`.
    package init(path: String) throws {
        let files = try ResourceFiles.list(path)
        guard files.allSatisfy(ResourceFiles.hasResourceName) else {
            let archive = try FileWriting.read(path, bytesMax: Self.unpackedBytesMax)
            do { self = try FHIRPackage(archive: archive) } catch let error as NodeError {
                throw CommandFailure.usage("\(path): \(error.message)", hint: error.hint ?? "")
            }
            return
        }
        let resources = try files.flatMap(ResourceFiles.read).flatMap { place, parsed in
            do {
                let root = try parsed.get()
                return [root] + root.items("entry").compactMap { $0["resource"] }
            } catch {
                throw CommandFailure.usage("\(place): \(error)", hint: "correct the file")
            }
        }.filter { Self.keptTypes.contains($0.resourceType ?? "") }
        guard !resources.isEmpty else {
            throw CommandFailure.usage(
                "\(path) has no StructureDefinition, Questionnaire or other definition",
                hint: "give --package a FHIR package (.tgz)")
        }
        self = FHIRPackage(id: path, resources: resources)
    }
}
