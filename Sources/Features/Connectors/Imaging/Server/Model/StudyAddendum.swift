import CairnKit
import ImagingParser

/// Instances that were stored without a new version of their ImagingStudy.
///
/// The Provenance of their transaction describes them. Until `StudyMerger` has listed them in the
/// study, it has tags by which DICOMweb finds it and adds them when reading.
struct StudyAddendum {
    let found: FoundRecord
    let json: JSONView

    private static let tagSystem = "urn:cairn:dicom-unmerged"
    private static let instanceURL = "urn:cairn:dicom-instance"
    /// The tag that every addendum has. Its other tags are the study's record id and the instances'
    /// UIDs.
    static let anyTag = "any"

    /// The Provenance's `entity` for an instance.
    static func entity(_ instance: IncomingInstance, _ file: InstanceFile, source: String)
        -> JSONObject
    {
        let text =
            "\(instance.series) \(instance.uid) \(instance.sopClass) \(instance.number ?? -1)"
        let described = JSONObject(["url": instanceURL, "valueString": text])
        return JSONObject.source(file.content, display: source)
            .adding(["extension": [described, file.asExtension]])
    }

    /// The transaction entry of a new one.
    static func entry(_ provenance: JSONObject, of study: Identifier, uids: [String]) -> JSONObject
    {
        let tags = ([anyTag, "\(study)"] + uids).map { JSONObject.coding(tagSystem, $0) }
        return .putting(
            "Provenance", id: Records.addendumID(to: study),
            provenance.adding(["meta": JSONObject(["tag": tags])]))
    }

    /// The unmerged ones that have one of these tags, the oldest first.
    static func find(_ tags: [String], _ records: Records) throws -> [FoundRecord] {
        let tagged = IndexClause.token(
            parameter: "_tag", anyOf: tags.map { .exact(system: tagSystem, code: $0) })
        let query = IndexQuery(type: "Provenance", clauses: [tagged], limit: .max)
        return try records.index.rows(query, in: .whole)
            .filter { $0.data.share == nil && $0.row.addendumTo != nil }
    }

    /// The unmerged ones of a study.
    static func find(of study: Identifier, _ records: Records) throws -> [FoundRecord] {
        try find(["\(study)"], records).filter { $0.row.addendumTo == study }
    }

    /// The unmerged addenda of a study, opened.
    static func all(of study: Identifier, _ records: Records) async throws -> [StudyAddendum] {
        var all: [StudyAddendum] = []
        for found in try find(of: study, records) {
            for stored in try await records.open([found.row], for: .decided) {
                all.append(StudyAddendum(found: found, json: try stored.parsed()))
            }
        }
        return all
    }

    /// The transaction entry that marks it as merged.
    var mergedEntry: JSONObject {
        let others = json["meta"]?.items("tag").filter { $0["system"]?.string != Self.tagSystem }
        let next = json.setting(["meta": json["meta"]?.setting(["tag": others])])
        return .updating(found.row.reference, with: next, etag: found.row.etag)
    }

    /// Its instances, each as an element of `ImagingStudy.series.instance`.
    fileprivate var instances: [(series: String, uid: String, element: JSONObject)] {
        json.items("entity").compactMap { entity in
            let text = entity.extensions(Self.instanceURL).first?["valueString"]?.string ?? ""
            let words = text.split(separator: " ").map(String.init)
            guard words.count == 4, words.prefix(3).allSatisfy({ DICOMFile.isUID($0.utf8) }),
                let file = entity.extensions(InstanceFile.url).first
            else { return nil }
            let element = JSONObject([
                "uid": words[1],
                "sopClass": JSONObject.coding("urn:ietf:rfc:3986", "urn:oid:\(words[2])"),
                "number": Int32(words[3]).flatMap { $0 < 0 ? nil : Int($0) }, "extension": [file],
            ])
            return (words[0], words[1], element)
        }
    }

    /// Whether the study was moved before this addendum was merged. No refiling would rewrite the
    /// addendum's files, so they stay with the patient whom they name.
    fileprivate func isOvertaken(_ study: FoundRecord, _ records: Records) throws -> Bool {
        guard let subject = found.data.subject, subject != study.data.subject,
            let first = try records.index.version(record: found.row.record, 1)
        else { return false }
        return try records.moves.formerPatients(of: study)[subject] != nil
            && records.moves.formerPatient(in: first, of: study) == nil
    }
}

extension [StudyAddendum] {
    /// A study with these instances; `nil` if it has listed or rejected all of them already.
    func merged(into json: JSONView, _ study: FoundRecord, _ records: Records) throws -> JSONObject?
    {
        guard !isEmpty else { return nil }
        let old = json.items("series")
        let rejected = RejectedInstances(json)
        var known = Set(old.flatMap { $0.items("instance") }.map { $0["uid"]?.string })
        let new = try filter { try !$0.isOvertaken(study, records) }.flatMap(\.instances)
            .filter { known.insert($0.uid).inserted && !rejected.contains(uid: $0.uid) }
        guard !new.isEmpty else { return nil }
        var bySeries = Dictionary(grouping: new, by: \.series)
        var count = 0
        let series = old.map { series -> JSONValue in
            guard let added = bySeries.removeValue(forKey: series["uid"]?.string ?? "") else {
                count += series["numberOfInstances"]?.integer ?? 0
                return series.jsonValue
            }
            let all = series.items("instance").map(\.jsonValue) + added.map(\.element.jsonValue)
            count += all.count
            return series.setting(["numberOfInstances": all.count, "instance": all]).jsonValue
        }
        return json.setting(["numberOfInstances": count, "series": series])
    }
}
