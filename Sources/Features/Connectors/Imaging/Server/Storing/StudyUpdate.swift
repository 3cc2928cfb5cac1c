import FHIR
import FHIRAPI
import ImagingParser
import RecordStore

/// Adds instances to an ImagingStudy, or makes one. What others wrote into it stays.
struct StudyUpdate {
    private let study: Study?
    private let first: IncomingInstance
    private let added: [(instance: IncomingInstance, file: InstanceFile)]
    private let metadataURL: String

    private static let modalities = "http://dicom.nema.org/resources/ontology/DCM"

    /// `nil` if the study has all of them.
    ///
    /// - Parameter instances: of one study, each with the reference to its Binary.
    init?(_ study: Study?, adding instances: [(IncomingInstance, content: String)]) {
        var known = study?.digests ?? []
        let metadata = RandomUUID.urn()
        added = instances.filter { known.insert($0.0.digest).inserted }.map { instance, content in
            let file = InstanceFile(
                content: content, metadata: metadata, syntax: instance.syntax,
                digest: instance.digest)
            return (instance, file)
        }
        guard let first = added.first?.instance else { return nil }
        (self.study, self.first, metadataURL) = (study, first, metadata)
    }

    /// The references to the Binaries that it adds.
    var contents: [String] { added.map(\.file.content) }

    /// The entries of the transaction.
    func entries(patient: String) throws -> [JSONObject] {
        let metadata = MetadataFile.entry(added.map(\.instance), fullURL: metadataURL)
        let members = try members(patient: patient)
        if let row = study?.row {
            return [.updating(row.reference, with: members, etag: row.etag), metadata]
        }
        let condition = "identifier=\(Study.uidSystem)|urn:oid:\(first.study)"
        return [.entry("POST", Study.type, resource: members, ifNoneExist: condition), metadata]
    }

    private func members(patient: String) throws -> JSONObject {
        let (old, attributes) = (study?.json, first.attributes)
        let series = try Self.merge(old?.items("series") ?? [], added, by: \.instance.series) {
            try self.series($0, $1)
        }
        var modalities = old?.items("modality").map(\.jsonValue) ?? []
        var codes = Set(old?.items("modality").compactMap { $0["code"]?.string } ?? [])
        for code in added.map({ Self.modality($0.instance) }) where codes.insert(code).inserted {
            modalities.append(JSONObject.coding(Self.modalities, code).jsonValue)
        }
        let accession = attributes.line(.accessionNumber).map { number in
            let type = JSONObject.concept("http://terminology.hl7.org/CodeSystem/v2-0203", "ACSN")
            return JSONObject(["type": type, "value": number])
        }
        let uid = JSONObject.identifier(Study.uidSystem, "urn:oid:\(first.study)")
        let count = series.reduce(0) { $0 + ($1["numberOfInstances"]?.integer ?? 0) }
        return Self.element(
            old,
            defaults: [
                "resourceType": Study.type, "identifier": [uid, accession].compactMap { $0 },
                "subject": JSONObject.reference(patient), "started": first.started,
                "description": attributes.line(.studyDescription),
            ],
            setting: [
                "extension": Self.extensions(old, attributes.keeping(Attributes.ofStudy)),
                "status": "available", "modality": modalities,
                "numberOfSeries": series.count, "numberOfInstances": count, "series": series,
            ])
    }

    private func series(_ old: JSONView?, _ new: [(instance: IncomingInstance, file: InstanceFile)])
        throws -> JSONObject
    {
        let first = new[0].instance
        let instances = try Self.merge(old?.items("instance") ?? [], new, by: \.instance.uid) {
            old, new in
            let instance = new[0].instance
            let kept = old?.items("extension").map(\.jsonValue) ?? []
            return Self.element(
                old,
                defaults: [
                    "uid": instance.uid, "number": instance.number.flatMap { $0 < 0 ? nil : $0 },
                    "sopClass": JSONObject.coding(
                        "urn:ietf:rfc:3986", "urn:oid:\(instance.sopClass)"),
                ], setting: ["extension": kept + new.map(\.file.asExtension.jsonValue)])
        }
        let number = first.attributes[.seriesNumber].flatMap { Int32($0) }.map(Int.init)
        return Self.element(
            old,
            defaults: [
                "uid": first.series, "number": number.flatMap { $0 < 0 ? nil : $0 },
                "modality": JSONObject.coding(Self.modalities, Self.modality(first)),
                "description": first.attributes.line(.seriesDescription),
            ],
            setting: [
                "extension": Self.extensions(old, first.attributes.keeping(Attributes.ofSeries)),
                "numberOfInstances": instances.count, "instance": instances,
            ])
    }

    /// FHIR requires one, and DICOM calls an unknown one "other".
    private static func modality(_ instance: IncomingInstance) -> String {
        instance.attributes.line(.modality) ?? "OT"
    }

    /// The old elements in their order, each changed by what has its UID; then new elements.
    private static func merge<New>(
        _ old: [JSONView], _ new: [New], by uid: (New) -> String,
        _ make: (JSONView?, [New]) throws -> JSONObject
    ) throws -> [JSONView] {
        var groups = Dictionary(grouping: new, by: uid)
        func made(_ old: JSONView?, _ uid: String?) throws -> JSONView? {
            try groups.removeValue(forKey: uid ?? "").map { try make(old, $0).parsed() }
        }
        return try old.map { try made($0, $0["uid"]?.string) ?? $0 }
            + new.compactMap { try made(nil, uid($0)) }
    }

    /// The first instance's attributes stand for all.
    private static func extensions(_ old: JSONView?, _ attributes: Attributes) -> [JSONValue] {
        let kept = old?.items("extension").map(\.jsonValue) ?? []
        let hasAttributes = old?.extensions(Attributes.url).isEmpty == false
        return hasAttributes ? kept : kept + [attributes.asExtension.jsonValue]
    }

    private static func element(
        _ old: JSONView?, defaults: KeyValuePairs<String, (any JSONWritable)?>,
        setting: KeyValuePairs<String, (any JSONWritable)?>
    ) -> JSONObject {
        var element = JSONObject([:])
        for (name, value) in defaults where old?[name] == nil { element.add(name, value) }
        element.add(contentsOf: old?.setting(setting) ?? JSONObject(setting))
        return element
    }
}
