import FHIRXML
import LedgerCore
import NIOHTTP1
import Vault

/// Multipart upload of large fragments, so that only a failed part is resent.
extension S3Provider {
    /// Uploads parts concurrently and completes the upload. A failure aborts it; if the abort fails
    /// or the task was cancelled, the bucket's lifecycle rule has to clean up.
    func putInParts(_ name: String, _ bytes: ArraySlice<UInt8>) async throws {
        let key = client.bucket.key(name)
        let begun = try await client.send(
            .init(method: .POST, key: key, query: [("uploads", "")]))
        guard begun.status == 200 else { throw begun.problem(client.place) }
        guard let root = XMLTree(s3Response: begun.body), let upload = root["UploadId"]?.text else {
            throw unreadable
        }
        do {
            let tags = try await sendParts(key, upload, bytes)
            try await complete(name, upload, tags, sizeBytes: bytes.count)
        } catch {
            _ = try? await client.send(
                .init(method: .DELETE, key: key, query: [("uploadId", upload)]))
            throw error
        }
    }

    private var unreadable: VaultError {
        .away(place: client.place, reason: "invalid response to a multipart upload")
    }

    /// Returns the parts' tags in order.
    private func sendParts(
        _ key: String, _ upload: String, _ bytes: ArraySlice<UInt8>
    ) async throws -> [String] {
        let starts = stride(from: bytes.startIndex, to: bytes.endIndex, by: partBytes)
        return try await withThrowingTaskGroup(of: (Int, String).self) { group in
            for (index, start) in starts.enumerated() {
                let part = bytes[start..<min(start + partBytes, bytes.endIndex)]
                let query = [("partNumber", "\(index + 1)"), ("uploadId", upload)]
                group.addTask {
                    let answer = try await client.send(
                        .init(method: .PUT, key: key, query: query, body: part))
                    guard answer.status == 200 else { throw answer.problem(client.place) }
                    guard let tag = answer.headers.first(name: "etag") else { throw unreadable }
                    return (index, tag)
                }
            }
            return try await group.reduce(into: []) { $0.append($1) }
                .sorted { $0.0 < $1.0 }.map(\.1)
        }
    }

    private func complete(
        _ name: String, _ upload: String, _ tags: [String], sizeBytes: Int
    ) async throws {
        // Tags are quoted hexadecimal; nothing of them may become markup.
        let parts = tags.enumerated().map { index, tag in
            let tag = "&quot;\(tag.filter { $0.isLetter || $0.isNumber || $0 == "-" })&quot;"
            return "<Part><PartNumber>\(index + 1)</PartNumber><ETag>\(tag)</ETag></Part>"
        }
        let body = "<CompleteMultipartUpload>\(parts.joined())</CompleteMultipartUpload>"
        let answer = try await client.send(
            .init(
                method: .POST, key: client.bucket.key(name), query: [("uploadId", upload)],
                body: Array(body.utf8)[...]))
        let root = XMLTree(s3Response: answer.body)
        if answer.status == 200, root?.name == "CompleteMultipartUploadResult" { return }
        // The answer to an earlier attempt may have been lost.
        if answer.code == "NoSuchUpload", try await head(name) == sizeBytes { return }
        throw answer.status == 200 && answer.code == nil ? unreadable : answer.problem(client.place)
    }
}
