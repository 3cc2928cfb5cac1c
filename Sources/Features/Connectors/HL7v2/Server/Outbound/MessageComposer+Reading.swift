import CairnKit
import HL7v2Parser

extension MessageComposer {
    /// The resource types that a message may include wherever they are referenced.
    private static let directoryTypes = [
        "Location", "Organization", "Practitioner", "PractitionerRole",
    ]
    /// The patient's own record types that a message may include, by the element that references
    /// them.
    private static let targets = [
        "basedOn": "ServiceRequest", "context": "Encounter", "encounter": "Encounter",
        "link": "Media", "specimen": "Specimen",
        "supportingInfo": "Observation", "supportingInformation": "Observation",
        "target": "DocumentReference",
    ]
    /// Deep enough to go from a report to its order, the order's visit, and a doctor's role and
    /// name.
    private static let depthMax = 4

    /// A resource whose References hold their targets, and whose Attachments their data, as far as
    /// those may be read.
    func inlined(_ resource: FHIRValue, depth: Int = 0) async throws -> FHIRValue {
        guard depth < Self.depthMax else { return resource }
        func walk(_ value: FHIRValue, _ name: String) async throws -> FHIRValue {
            var value = value
            var items = [FHIRValue]()
            for item in value.items { items.append(try await walk(item, name)) }
            guard items.isEmpty else { return .list(items) }
            if let url = value["url"]?.text, value["data"] == nil, name != "extension" {
                let isSent = depth == 0 || resource["resourceType"]?.text == "Media"
                return isSent ? try await attachment(value, at: url) : value
            }
            guard value["reference"]?.text != nil else {
                for (key, member) in value.members
                where !["contained", "meta", "partOf"].contains(key) {
                    value[key] = try await walk(member, key)
                }
                return value
            }
            let own =
                depth == 0 || name == "encounter" ? [Self.targets[name]].compactMap { $0 } : []
            for type in own + Self.directoryTypes {
                guard let target = try await follow(value, to: type, in: resource),
                    try await isOwn(target, in: resource)
                else { continue }
                value["resource"] = try await inlined(target, depth: depth + 1)
                // A visit's own label would hide an ordinary result at the receiver.
                if type == "Encounter",
                    try !Set(classes(in: resource)).isSuperset(of: classes(in: target))
                {
                    value["resource"] = .object(
                        target.members.filter { ["id", "identifier"].contains($0.key) })
                }
            }
            return value
        }
        return try await walk(resource, "")
    }

    /// `false` if a referenced record is another patient's, as after a move.
    func isOwn(_ target: FHIRValue, in resource: FHIRValue) async throws -> Bool {
        guard let theirs = target.subject, let own = resource.subject,
            theirs["reference"] != own["reference"]
        else { return true }
        let plain = Self(node: node, reader: nil, asOfMs: asOfMs)
        return try await plain.survivor(theirs, in: target)?["id"]
            == plain.survivor(own, in: resource)?["id"]
    }

    private func attachment(_ attachment: FHIRValue, at url: String) async throws -> FHIRValue {
        guard let (id, version) = Attachments.file(at: url),
            let (bytes, type) = try await file(id, version, atMost: HL7Limits.attachmentBytesMax),
            type != Envelope.mediaType
        else { return attachment }
        var attachment = attachment
        attachment["data"] = .string(Base64.encode(bytes))
        attachment["contentType"] = attachment["contentType"] ?? .string(type)
        return attachment
    }

    /// `nil` if it is missing, hidden or too large.
    func file(_ id: String, _ version: String? = nil, atMost limit: Int) async throws -> (
        bytes: [UInt8], mediaType: String
    )? {
        do {
            let file =
                if let reader { try await reader.file(id: id, version: version) } else {
                    try await node.records.file(id: id, version: version)
                }
            // One that was sent as a resource is stored in Base64.
            guard file.sizeBytes <= 2 * limit else { return nil }
            sources?.add(file.row)
            let stored = try await node.records.head(of: file, bytes: file.sizeBytes)
            let content = file.sidecar.form.isFile ? nil : try BinaryJSON.content(stored)
            let bytes = content?.bytes ?? stored
            return bytes.count <= limit
                ? (bytes, content?.mediaType ?? file.sidecar.mediaType) : nil
        } catch let error as NodeError where [.notFound, .gone].contains(error.code) { return nil }
    }

    /// The member's own records that name a resource by a search parameter.
    func rows(_ type: String, _ parameter: String, _ target: FHIRValue) throws -> [VersionRow] {
        let match = ReferenceMatch(type: target["resourceType"]?.text, id: target["id"]?.text ?? "")
        return try rows(type, .reference(parameter: parameter, anyOf: [match]))
    }

    func rows(_ type: String, _ clause: IndexClause) throws -> [VersionRow] {
        try node.records.index.rows(
            IndexQuery(type: type, clauses: [clause], limit: .max), in: .whole
        )
        .filter { $0.data.share == nil }.compactMap { try current(type, $0.row.fhirID) }.filter {
            !$0.deleted
        }
    }

    /// A record's newest version at the composer's time.
    func current(_ type: String, _ id: String) throws -> VersionRow? {
        guard let row = try node.records.index.found(type: type, fhirID: id)?.row else {
            return nil
        }
        guard let asOfMs, row.lastUpdatedMs > asOfMs else { return row }
        return try node.records.index.history(record: row.record).first {
            $0.lastUpdatedMs <= asOfMs
        }
    }

    /// The Patient that a resource is about, or the one that it was merged into.
    func patient(of resource: FHIRValue) async throws -> FHIRValue {
        try await patient(resource.subject, in: resource)
    }

    func patient(_ reference: FHIRValue?, in resource: FHIRValue) async throws -> FHIRValue {
        guard let patient = try await survivor(reference, in: resource) else {
            throw NodeError(.unprocessable, "the record's Patient is missing or may not be read")
        }
        return patient
    }

    func survivor(_ reference: FHIRValue?, in resource: FHIRValue) async throws
        -> FHIRValue?
    {
        var patient = try await follow(reference, to: "Patient", in: resource)
        for _ in 0..<PatientLink.chainMax {
            guard let next = try await follow(patient?.survivor, to: "Patient", in: resource) else {
                break
            }
            patient = next
        }
        return patient
    }

    /// What a Reference names; `nil` if it is missing or hidden.
    func follow(_ reference: FHIRValue?, to type: String, in resource: FHIRValue)
        async throws
        -> FHIRValue?
    {
        switch reference?["reference"]?.text.map(ReferenceTarget.init) {
        case .contained(let id):
            return resource["contained"]?.items.first {
                $0["id"]?.text == id && $0["resourceType"]?.text == type
            }
        case .relative(type, let id, let version):
            let target = try await read(type, id, version)
            return ["Encounter", "ServiceRequest", "Specimen"].contains(type)
                ? try await numbered(target) : target
        default: return nil
        }
    }

    /// `nil` if it is missing, deleted or hidden.
    func read(_ type: String, _ id: String, _ version: String? = nil) async throws -> FHIRValue? {
        let version = try version ?? asOfMs.map { _ in "\(try current(type, id)?.version ?? 0)" }
        do {
            if let reader {
                let stored = try await reader.read(type: type, id: id, version: version)
                sources?.add(stored.row)
                return try FHIRValue(stored)
            }
            guard var row = try node.records.index.found(type: type, fhirID: id)?.row else {
                return nil
            }
            if let version { row = try node.records.row(row, version: version) }
            return row.deleted ? nil : try FHIRValue(await node.records.open(row, for: .delivery))
        } catch let error as NodeError where [.notFound, .gone].contains(error.code) {
            return nil
        }
    }
}

extension FHIRValue {
    /// Its placer, filler and visit numbers.
    var numbers: [FHIRValue] {
        (self["identifier"]?.items ?? []).filter {
            ["PLAC", "FILL", "VN"].contains($0.at("type.coding.code")?.text) && $0["value"] != nil
        }
    }

    /// The Reference to the Patient that this one was merged into.
    var survivor: FHIRValue? {
        self["link"]?.items.first { $0["type"]?.text == PatientLink.Kind.replacedBy.rawValue }?[
            "other"]
    }

    /// The Reference to the Patient whom it is about.
    var subject: FHIRValue? {
        self["subject"] ?? self["patient"] ?? self["beneficiary"]
            ?? all("participant.actor").first {
                $0["reference"]?.text?.hasPrefix("Patient/") == true
            }
    }
}
