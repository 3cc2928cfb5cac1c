import AccessAudit
import AccessPolicy
import FHIR
import HTTPKit
import HTTPTypes
import Hummingbird
import ImagingParser
import RecordStore
import SearchIndex

/// QIDO-RS (PS3.18 section 10.6).
extension DICOMwebExchange {
    /// Studies that one search opens. The index narrows them by the literal start of a key.
    private static let candidatesMax = 10_000
    private static let pageRows = 200
    /// Results with `includefield=all` are as large as metadata.
    private static let responseBytesMax = 32 << 20

    /// The results of one page, as they are found.
    private struct Results {
        var skipping: Int
        var room: Int
        var json = JSONWriter()
        var hasMore = false

        /// Whether the result belongs on the page.
        mutating func admits() -> Bool {
            if skipping > 0 {
                skipping -= 1
                return false
            }
            hasMore = room == 0 || json.bytes.count > responseBytesMax
            if !hasMore { room -= 1 }
            return !hasMore
        }
    }

    /// Newest studies first. Only studies that the caller may read are looked at, and those that
    /// match are audited.
    func search(_ level: AttributeQuery.Level) async throws -> Response {
        let type = try jsonType()
        let query = try AttributeQuery(try call.parameters(), level: level, within: call.arguments)
        var index = IndexQuery(
            type: Study.type,
            clauses: StudyIndex.clauses(for: query.matches, isFuzzy: query.isFuzzy),
            sort: .lastUpdatedDescending, limit: Self.pageRows)
        var results = Results(skipping: query.offset, room: query.limit)
        results.json.beginArray()
        var (seen, opened, scope) = (Set<String>(), 0, reader.scope)
        repeat {
            let page = try reader.records.index.page([index], in: scope)
            for found in page.found where !results.hasMore {
                let study = try Study(try await reader.records.open(found.row, isDecided: true))
                let attributes = attributes(of: study)
                guard study.isServed, query.matches(attributes, at: .study),
                    try await reader.serves(study), seen.insert(study.uid).inserted
                else { continue }
                try await add(study, found, attributes, query, level, to: &results)
            }
            (index.cursor, opened) = (page.nextCursor, opened + page.found.count)
        } while index.cursor != nil && !results.hasMore && opened < Self.candidatesMax
        results.json.endArray()
        var headers = HTTPFields()
        if let name = HTTPField.Name("Warning"), results.hasMore || index.cursor != nil {
            headers[name] =
                results.hasMore
                ? #"299 cairn "There are additional results that can be requested""#
                : #"299 cairn "Only the newest \#(Self.candidatesMax) studies were searched""#
        }
        guard results.room < query.limit else {
            reader.noteAbsence()
            return Response.empty(.noContent, headers: headers)
        }
        return Response.bytes(results.json.bytes, mediaType: type, headers: headers)
    }

    private func add(
        _ study: Study, _ found: FoundRecord, _ ofStudy: Attributes, _ query: AttributeQuery,
        _ level: AttributeQuery.Level, to results: inout Results
    ) async throws {
        let series = study.series.map { ($0, ofStudy.adding(attributes(of: $0, in: study))) }
            .filter { query.matches($0.1, at: .series) }
        guard !series.isEmpty, try reader.note(.opening, found) else { return }
        guard level == .instance else {
            for row in level == .study ? [ofStudy] : series.map(\.1) where results.admits() {
                row.write(to: &results.json)
            }
            return
        }
        let byUID = query.matches.filter { $0.tag == .sopInstance }
        let kept = query.included?.union(Attributes.ofInstance)
        for (series, above) in series where !results.hasMore {
            let instances = series.instances.filter { one in
                byUID.allSatisfy { $0.matches([one.uid]) }
            }
            try await forEachMetadata(instances, of: study) { instance, json in
                var own = Attributes(json: json)
                guard query.matches(own, at: .instance), results.admits() else { return }
                own = kept.map(own.keeping) ?? own
                own.set(.retrieveURL, .ur, [url(study.uid, series.uid, instance.uid)])
                own.set(0x0008_3002, .ui, Set(instance.files.map(\.syntax.uid)).sorted())
                above.adding(own).write(to: &results.json)
            }
        }
    }

    private func attributes(of study: Study) -> Attributes {
        var attributes = study.attributes
        let modalities = study.series.compactMap { $0.json["modality"]?["code"]?.string }
        attributes.set(.modalitiesInStudy, .cs, Set(modalities).sorted())
        attributes.set(.studySeries, .is, [study.series.count])
        attributes.set(.studyInstances, .is, [study.instances.count])
        attributes.set(0x0008_0056, .cs, ["ONLINE"])
        attributes.set(.retrieveURL, .ur, [url(study.uid)])
        return attributes
    }

    private func attributes(of series: Study.Series, in study: Study) -> Attributes {
        var attributes = series.attributes
        attributes.set(.seriesInstances, .is, [series.instances.count])
        attributes.set(.retrieveURL, .ur, [url(study.uid, series.uid)])
        return attributes
    }
}
