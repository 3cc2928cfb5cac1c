import CairnKit
import ImagingParser

/// Rewrites the files of a study that was moved, so that their headers name its new patient.
extension DICOMImporter: Refiler {
    func refiles(_ stored: StoredVersion) -> Bool { stored.row.type == Study.type }

    /// Stands in the place of a file that cannot be rewritten.
    private static let withheldURL = "urn:cairn:dicom-file-withheld"
    private static let withheldNote =
        "Some instances were left out when this study was moved, because their content may show "
        + "another patient's details. Correct them at their source, and send them again."

    /// One of a study's files, with the extension that names it.
    private typealias Named = (json: JSONView, file: InstanceFile)

    func refile(_ refiling: inout Refiling) async throws {
        let turn = await turns.take(Self.locks(study: try Study(refiling.stored).uid))
        defer { turn.end() }
        let former = refiling.files
        while true {
            let study = try Study(refiling.stored)
            let pending = study.json.items("series").flatMap { $0.items("instance") }
                .flatMap { $0.extensions(InstanceFile.url) }
                .compactMap { json in InstanceFile(json).map { (json: json, file: $0) } }
                .filter {
                    !former.isDisjoint(with: [$0.file.content, $0.file.metadata].map(Self.id))
                }
            guard !pending.isEmpty else { return }
            try await refileBatch(of: pending, in: study, &refiling)
        }
    }

    private func refileBatch(of pending: [Named], in study: Study, _ refiling: inout Refiling)
        async throws
    {
        let patient = Attributes.values(of: refiling.patient)
        let metadata = RandomUUID.urn()
        var parts: [(old: JSONView, new: JSONObject)] = []
        var added: [(instance: IncomingInstance, url: String)] = []
        var dropped = Set<String>()
        var sizeBytes = 0
        for (json, old) in pending.prefix(MetadataFile.instancesMax)
        where sizeBytes < InstanceStore.batchBytesMax {
            dropped.formUnion(
                [old.content, old.metadata].filter { refiling.files.contains(Self.id($0)) })
            guard let instance = try await rewritten(old, for: patient) else {
                parts.append((json, JSONObject(["url": Self.withheldURL, "valueBoolean": true])))
                continue
            }
            var content = RandomUUID.urn()
            if let large = instance.large {
                content = try await refiling.upload(
                    large, mediaType: InstanceFile.mediaType, replacing: old.content)
            }
            let file = InstanceFile(instance, content: content, metadata: metadata)
            parts.append((json, file.asExtension))
            added.append((instance, file.content))
            sizeBytes += instance.sizeBytes
        }
        let isWhole = added.count == parts.count
        // After the first batch, the study's attributes are the new patient's.
        let former = study.attributes[.patientID] == patient[.patientID] ? nil : study.attributes
        parts += study.json.extensions(Attributes.url).map {
            ($0, study.attributes.blanking(former).refiled(for: patient).asExtension)
        }
        for series in study.json.items("series") {
            let attributes = Attributes(keptIn: series).blanking(former)
            parts += series.extensions(Attributes.url).map { ($0, attributes.asExtension) }
        }
        let replaced = try study.json.replacing(parts)
        var next = JSONObject(copying: replaced, without: ["identifier", "note", "text"])
        let accession = study.attributes.line(.accessionNumber)
        next.add(
            "identifier", replaced.items("identifier").filter { $0["value"]?.string != accession })
        var notes = replaced.items("note").map { JSONObject(copying: $0) }
        if !isWhole,
            !replaced.items("note").contains(where: { $0["text"]?.string == Self.withheldNote })
        {
            notes.append(JSONObject(["text": Self.withheldNote]))
        }
        next.add("note", notes)
        let binary = JSONObject(["contentType": InstanceFile.mediaType])
        var entries = added.filter { $0.instance.large == nil }.map {
            JSONObject.creating("Binary", binary, fullURL: $0.url)
        }
        if !added.isEmpty {
            entries.append(MetadataFile.entry(added.map(\.instance), fullURL: metadata))
        }
        try await refiling.commit(
            next, dropping: dropped.sorted(), adding: entries,
            contents: Dictionary(uniqueKeysWithValues: added.map { ($0.url, $0.instance.bytes) }))
    }

    /// `nil` if the file is gone, is no DICOM file, or cannot be rewritten.
    private func rewritten(_ old: InstanceFile, for patient: [DICOMTag: String]) async throws
        -> IncomingInstance?
    {
        do {
            let file = try await records.file(id: Self.id(old.content))
            let next = try await LargeFile(file, records).rewritten { $0.refiled(for: patient) }
            guard let next else { return nil }
            return try await IncomingInstance(reading: next)
        } catch let error as NodeError
            where [.gone, .notFound, .unprocessable].contains(error.code)
        {
            return nil
        }
    }

    private static func id(_ url: String) -> String { Attachments.file(at: url)?.id ?? "" }
}

extension Attributes {
    /// With a former patient's name and numbers overwritten in the descriptions, as in the files.
    fileprivate func blanking(_ former: Attributes?) -> Attributes {
        var next = self
        for tag in [DICOMTag.studyDescription, .seriesDescription, 0x0018_1030] {
            guard let former, let text = self[tag] else { continue }
            next.set(tag, .lo, [DICOMFile.blanking(text) { former[$0] }])
        }
        return next
    }

    /// A study's attributes, rewritten for another patient.
    fileprivate func refiled(for patient: [DICOMTag: String]) -> Attributes {
        keeping(Set(byTag.keys.filter { !DICOMFile.isIdentifying($0) })).naming(patient)
    }
}
