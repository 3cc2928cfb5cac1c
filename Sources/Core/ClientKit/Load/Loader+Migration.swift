package import FHIR
import LedgerCore

/// A resource from another server, adapted to this one.
struct MigratedResource: Sendable {
    fileprivate(set) var resource: JSONView
    /// What was dropped or could not be adapted. The texts name no resource, so that they add up.
    fileprivate(set) var warnings: Set<String> = []

    /// The elements of R4's `Meta`.
    private static let metaNames: Set<String> = [
        "id", "extension", "versionId", "lastUpdated", "source", "profile", "security", "tag",
    ]

    /// The resource without a vendor's additions to `meta`.
    fileprivate init(_ resource: JSONView) throws(JSONError) {
        self.resource = resource
        guard let meta = resource["meta"] else { return }
        let foreign = meta.members.compactMap(\.key.string).filter {
            !Self.metaNames.contains(String($0.trimmingPrefix("_")))
        }
        guard !foreign.isEmpty else { return }
        warnings = Set(foreign.map { "meta.\($0.prefix(40)) is not part of FHIR, and was dropped" })
        self.resource = try with(JSONObject(copying: meta, without: Set(foreign))).parsed()
    }

    private func with(_ meta: JSONObject) -> JSONObject {
        var object = JSONObject(copying: resource)
        object["meta"] = .object(meta)
        return object
    }

    /// The content to send, with the source's version id and date as tags.
    ///
    /// - Parameters:
    ///   - version: the version that it becomes on the node.
    ///   - bases: those of the source.
    func content(loadedAs version: UInt32, from bases: [ServerBase]) -> [UInt8] {
        guard let meta = resource["meta"], let source = SourceVersion(statedBy: resource) else {
            return Array(resource.rawBytes)
        }
        let tags =
            SourceVersion.otherTags(in: meta).map(\.jsonValue)
            + source.tags(loadedAs: version, from: bases).map(\.jsonValue)
        let replaced: Set = ["versionId", "_versionId", "lastUpdated", "_lastUpdated", "tag"]
        return with(JSONObject(copying: meta, without: replaced).adding(["tag": tags])).bytes
    }
}

extension Loader {
    /// The code of a resource that waits for a version that it refers to.
    static let awaitsVersion = "awaits-version"

    /// Adapts a resource's references and `meta`.
    ///
    /// - Throws: `ClientError`, with status 412 while a version that it refers to is still to come.
    func migrated(_ resource: JSONView) async throws -> MigratedResource {
        try Self.requireNoFailedDownload(resource)
        var warnings = Set<String>()
        var edits = [Edit]()
        // A stored Bundle keeps its own references.
        let isBundle = resource.resourceType == "Bundle"
        for found in isBundle ? [] : ReferenceFinder.references(in: resource) {
            guard let text = try await replacement(of: found, in: resource, &warnings) else {
                continue
            }
            edits.append(
                Edit(
                    offset: found.range.lowerBound - resource.range.lowerBound,
                    deleted: found.range.count, inserted: text))
        }
        do {
            let edited =
                edits.isEmpty
                ? resource
                : try JSONDocument(parsing: Edits.apply(edits, to: Array(resource.rawBytes))).root
            var migrated = try MigratedResource(edited)
            migrated.warnings.formUnion(warnings)
            return migrated
        } catch {
            throw Self.refusal("structure", "its references cannot be rewritten: \(error)")
        }
    }

    /// Refuses what a server sends in place of an export's file. A stored OperationOutcome has an
    /// id, which an error response lacks.
    private static func requireNoFailedDownload(_ resource: JSONView) throws {
        if resource.resourceType == "OperationOutcome", resource["id"] == nil {
            throw refusal(
                "incomplete", "is a server's OperationOutcome, not a record; download it again")
        }
        if resource.resourceType == "Binary",
            resource["contentType"]?.isString("application/fhir+ndjson") == true
        {
            throw refusal(
                "incomplete",
                "has NDJSON inside a Binary; download it with Accept: application/fhir+ndjson")
        }
    }

    /// The JSON that replaces a reference; `nil` if it stays.
    private func replacement(
        of found: ReferenceOccurrence, in resource: JSONView, _ warnings: inout Set<String>
    ) async throws -> [UInt8]? {
        guard found.kind == .reference || found.kind == .url else { return nil }
        let relative = options.sourceBases.lazy.compactMap { $0.resource(found.text) }.first
        guard
            case .relative(let type, let id, let version) = ReferenceTarget(relative ?? found.text)
        else {
            if found.kind == .reference { try await check(external: found, &warnings) }
            return nil
        }
        let target = Loader.target(type: type, id: id)
        // Other URLs may be canonical ones.
        if found.kind == .url, type != "Binary" { return nil }
        if found.kind == .url, relative != nil, !survey.contains(target) {
            warnings.insert("an attachment is not in the load, so its URL names the old server")
            return nil
        }
        let isOfSource =
            relative != nil || SourceVersion(statedBy: resource) != nil
            || survey.versionCount(of: target) > 0
        guard let version, isOfSource else { return relative.map(found.replacement) }
        if let number = try await StoredHistory(of: target, client).number(ofSource: version) {
            return found.replacement("\(type)/\(id)/_history/\(number)")
        }
        if waitsForVersions, survey.contains(target, version: version) {
            throw Self.refusal(
                Self.awaitsVersion, "a version that it names is missing", status: 412)
        }
        // The same number would name other content here.
        warnings.insert("a reference to a version that was not loaded now names the whole resource")
        let plain = found.replacement("\(type)/\(id)")
        guard found.kind == .reference, !resource.rawBytes.contains(Array("\"_reference\"".utf8))
        else { return plain }
        let original = JSONObject([
            "url": "http://hl7.org/fhir/StructureDefinition/originalText",
            "valueString": found.text,
        ])
        return plain + Array(",\"_reference\":".utf8) + JSONObject(["extension": [original]]).bytes
    }

    /// Asks about a URL that may be the old server's. Guessing could pick another patient, and a
    /// record that keeps the URL belongs to no patient.
    private func check(external found: ReferenceOccurrence, _ warnings: inout Set<String>)
        async throws
    {
        guard case .absolute(let url, let type?, let id?) = found.target,
            let base = RESTfulURL(url)?.root,
            !options.externalBases.contains(where: { $0.relative(url) != nil })
        else { return }
        let target = Loader.target(type: type, id: id)
        var isLoaded = survey.contains(target)
        if !isLoaded, type == "Patient", survey.hasVersions {
            isLoaded = try await StoredHistory(of: target, client).current != nil
        }
        let choice =
            "pass --source-base \(base) if the data comes from there, or else --external-base"
        if isLoaded, type == "Patient" {
            throw Self.refusal("reference", "names a loaded Patient by a URL; \(choice)")
        }
        if isLoaded || type == "Patient" {
            warnings.insert("a reference to another server was kept; \(choice)")
        }
    }

    static func refusal(_ code: String, _ message: String, status: Int = 422) -> ClientError {
        .refused(status: status, .init(code: code, message: message, hint: ""))
    }
}

extension ServerBase {
    /// A base as the user wrote it, since references may spell out a default port, and normalised.
    package init?(written text: String) {
        guard let url = HTTPURL(base: text) else { return nil }
        self.init(text.hasSuffix("/") ? String(text.dropLast()) : text, or: url.description)
    }
}
