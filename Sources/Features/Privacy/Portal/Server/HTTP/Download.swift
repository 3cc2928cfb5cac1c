package import CairnKit
import FHIROperations

/// A service whose private records belong in a patient's download.
package protocol DownloadSource: Sendable {
    /// Those that the caller may read, as FHIR resources. It audits the reads.
    func resources(of patient: VersionRow, _ reader: RecordReader) async throws -> [JSONObject]
}

extension PortalHandler {
    /// The file is put together in memory: some 100,000 records, or fewer with scans.
    private static let downloadBytesMax = 256 << 20

    /// GET /patients/{id}/download: all pages of `$everything` as one collection Bundle. An
    /// OperationOutcome in it names the members whose records are missing.
    func download() async throws -> Response {
        try requireNoQuery()
        let account = try Account(context)
        var writer = JSONWriter()
        writer.beginObject()
        writer.member("resourceType", "Bundle")
        writer.member("type", "collection")
        writer.member("timestamp", Instant.format(Int64(clamping: clock())))
        writer.key("entry")
        writer.beginArray()
        var page = call
        page.query = "_count=\(Int32.max)"
        var outcomes: Set<[UInt8]> = []
        while page.query != nil {
            let bundle = try JSONDocument(
                parsing: await FHIROperationsFeature.everythingPage(RouteContext(handlers, page))
            ).root
            for entry in bundle.items("entry") {
                guard let resource = entry["resource"] else { continue }
                let url = entry["fullUrl"]?.string
                // Every page repeats what is missing.
                guard url != nil || outcomes.insert(Array(resource.rawBytes)).inserted else {
                    continue
                }
                JSONObject(["fullUrl": url ?? RandomUUID.urn(), "resource": resource]).write(
                    to: &writer)
            }
            guard writer.bytes.count <= Self.downloadBytesMax else {
                throw NodeError(
                    .tooLarge, "the record exceeds \(Self.downloadBytesMax >> 20) MiB",
                    hint: "fetch it in pages with $everything, or ask your provider for an export")
            }
            try await call.accessContext.lease?.reserve(writer.bytes.count)
            let next = bundle.items("link").first { $0["relation"]?.string == "next" }
            page.query = next?["url"]?.string?.split(separator: "?", maxSplits: 1).last
                .map(String.init)
        }
        for source in services.all((any DownloadSource).self) {
            for resource in try await source.resources(of: account.row, reader) {
                JSONObject(["fullUrl": RandomUUID.urn(), "resource": resource]).write(to: &writer)
            }
        }
        for sentence in try await accounts.recordsKeptElsewhere(account) {
            let issue = JSONObject([
                "severity": "warning", "code": "incomplete", "diagnostics": sentence,
            ])
            let outcome = JSONObject(["resourceType": "OperationOutcome", "issue": [issue]])
            JSONObject(["fullUrl": RandomUUID.urn(), "resource": outcome]).write(to: &writer)
        }
        writer.endArray()
        writer.endObject()
        return Response.json(
            writer.bytes, isFHIR: true,
            headers: [.contentDisposition: #"attachment; filename="health-record.json""#])
    }
}
