import CairnKit

/// A FHIR package (https://hl7.org/fhir/packages.html): a gzipped tar file.
package struct FHIRPackage: Sendable {
    /// Most of the gateway's memory for bodies.
    package static let bytesMax = 48 << 20
    /// An archive is unpacked in memory.
    static let unpackedBytesMax = 512 << 20
    /// The definitions that also count when they are stored as records.
    static let types = ["StructureDefinition", "ValueSet", "CodeSystem"]
    /// All that is kept of a package.
    static let keptTypes =
        types + [
            "Questionnaire", "Measure", "Library", "SearchParameter", "CapabilityStatement",
            "ImplementationGuide",
        ]

    /// `name#version`
    package let id: String
    /// Each `name#version`.
    var dependencies: [String] = []
    var resources: [JSONView] = []
    /// The resources in its `example` folder, unparsed.
    package var examples: [[UInt8]] = []
}

extension FHIRPackage {
    /// Reads an archive. Throws a `NodeError` if any part of it is damaged.
    package init(archive: [UInt8]) throws {
        let files = try TarArchive.files(in: try Self.unpacked(archive))
        guard let file = files.last(where: { $0.path == ["package", "package.json"] }) else {
            throw Self.refusal("the archive has no package/package.json")
        }
        let manifest = try Self.parse(file)
        guard let name = manifest["name"]?.filled, let version = manifest["version"]?.filled else {
            throw Self.refusal("package.json needs a name and a version")
        }
        self.init(id: "\(name)#\(version)")
        let releases = manifest.strings("fhirVersions") + manifest.strings("fhir-version-list")
        guard releases.isEmpty || releases.contains(where: { $0.hasPrefix("4.0") }) else {
            throw NodeError(
                .unprocessable, "\(id) is for FHIR \(releases.joined(separator: ", "))",
                hint: "use the package's edition for R4 (4.0.1)")
        }
        dependencies =
            manifest["dependencies"]?.members.map { "\($0.string ?? "")#\($1.string ?? "")" } ?? []
        for file in files where file.path.first == "package" {
            guard let name = file.path.last, name.hasSuffix(".json"), !name.hasPrefix(".") else {
                continue
            }
            if file.path.count == 2 {
                let resource = try Self.parse(file)
                if Self.keptTypes.contains(resource.resourceType ?? "") {
                    resources.append(resource)
                }
            } else if file.path[1].hasPrefix("example") {
                examples.append(Array(file.bytes))
            }
        }
        guard !resources.isEmpty else {
            throw NodeError(
                .unprocessable, "\(id) has no StructureDefinition or other definition in JSON",
                hint: "to store other resources, unpack the archive and load its files")
        }
    }

    /// Some browsers remove the compression while they download.
    private static func unpacked(_ archive: [UInt8]) throws -> [UInt8] {
        guard archive.starts(with: [0x1f, 0x8b]) else { return archive }
        do {
            return try Gzip.decompress(archive, limitBytes: unpackedBytesMax)
        } catch let error as NodeError where error.code == .tooLarge {
            throw NodeError(.tooLarge, "the package unpacks to over \(unpackedBytesMax >> 20) MiB")
        } catch let error as NodeError where error.code == .badRequest {
            throw refusal("the archive is truncated or damaged")
        }
    }

    private static func parse(_ file: TarArchive.File) throws -> JSONView {
        do { return try JSONDocument(input: Array(file.bytes)).root } catch {
            throw refusal("\(file.path.joined(separator: "/")): \(error)")
        }
    }

    static func refusal(_ reason: String) -> NodeError {
        NodeError(
            .unprocessable, "not a valid FHIR package: \(reason)",
            hint: "download or build the package again")
    }

    /// The resources as NDJSON, without the prose that makes up most of a package.
    var lines: [UInt8] {
        let prose: Set = ["mapping", "definition", "comment", "requirements", "short", "alias"]
        return resources.flatMap { resource in
            var kept = JSONObject(
                copying: resource,
                without: ["text", "snapshot", "differential", "definition", "manifest"])
            let form = resource["snapshot"] == nil ? "differential" : "snapshot"
            let elements = resource[form]?.items("element").map {
                JSONObject(copying: $0, without: prose)
            }
            kept.add(form, JSONObject(["element": elements]))
            return kept.bytes.filter { $0 != 0x0a } + [0x0a]
        }
    }

    static func resources(inLines lines: [UInt8]) throws -> [JSONView] {
        try lines.split(separator: 0x0a).map { try JSONDocument(parsing: Array($0)).root }
    }
}
