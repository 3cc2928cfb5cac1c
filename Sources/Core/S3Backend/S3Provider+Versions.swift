import BackendHTTP
import FHIRXML
import NIOHTTP1
import Vault

/// Deletion. In a versioned bucket, DeleteObject only hides an object behind a delete marker.
extension S3Provider {
    /// Deletes a fragment with all its versions and delete markers. Throws if any remain.
    ///
    /// Looks for versions first: a marker would hide a fragment that could not be deleted from
    /// drains and erasure audits, and every retry would add another.
    package func delete(_ name: String) async throws {
        let key = client.bucket.key(name)
        let head = try await client.send(.init(method: .HEAD, key: key))
        let isVersioned = head.isDeleteMarker || head.headers.contains(name: "x-amz-version-id")
        // OpenStack Swift does not report an existing marker, so a 404 may hide versions. Other
        // services report version ids without implementing versioning (501).
        if isVersioned || head.status == 404,
            let ids = try await versionIDs(key, tolerating: { !isVersioned || $0 == 501 })
        {
            if !ids.isEmpty { return try await deleteVersions(ids, of: key) }
            if head.status == 404 { return }
        }
        let answer = try await client.send(.init(method: .DELETE, key: key))
        guard answer.status < 300 || answer.code == "NoSuchKey" else {
            throw answer.problem(client.place)
        }
        guard answer.isDeleteMarker else { return }
        guard let ids = try await versionIDs(key), !ids.isEmpty else {
            throw versionsRemain("ListObjectVersions omits a deleted object")
        }
        try await deleteVersions(ids, of: key)
    }

    /// Until when Object Lock keeps a fragment, as a timestamp of ISO 8601; `nil` without one.
    package func lockedUntil(_ name: String) async throws -> String? {
        try await client.send(.init(method: .HEAD, key: client.bucket.key(name))).headers
            .first(name: "x-amz-object-lock-retain-until-date")
    }

    private func deleteVersions(_ ids: [String], of key: String) async throws {
        for id in ids {
            let answer = try await client.send(
                .init(method: .DELETE, key: key, query: [("versionId", id)]))
            guard answer.status < 300 || answer.status == 404 else {
                throw versionsRemain("deleting a version returned \(answer.summary)")
            }
        }
        guard try await versionIDs(key) == [] else {
            throw versionsRemain("deleted versions are still listed")
        }
    }

    /// The versions of a key, oldest first, then its delete markers. Deleting in this order keeps
    /// the current version until last, and never restores a hidden one.
    ///
    /// - Returns: `nil` if the listing fails with an HTTP status that `tolerating` accepts.
    private func versionIDs(
        _ key: String, tolerating: (Int) -> Bool = { _ in false }
    ) async throws -> [String]? {
        var entries: [XMLTree] = []
        var position: [(name: String, value: String)] = []
        while true {
            var request = S3Client.Request(method: .GET)
            request.query = [("versions", ""), ("prefix", key), ("max-keys", "\(listedKeys)")]
            request.query += position
            request.answerBytesMax = Limits.listingBytes
            let answer = try await client.send(request)
            guard answer.status == 200, let root = XMLTree(s3Response: answer.body),
                root.name == "ListVersionsResult"
            else {
                if tolerating(answer.status) { return nil }
                throw versionsRemain("ListObjectVersions failed with \(answer.summary)")
            }
            entries += root.children.filter { $0["Key"]?.text == key }
            guard root["IsTruncated"]?.text == "true" else { break }
            let next = [
                ("key-marker", root["NextKeyMarker"]?.text ?? ""),
                ("version-id-marker", root["NextVersionIdMarker"]?.text ?? ""),
            ].filter { !$0.1.isEmpty }
            guard !next.isEmpty, next.map(\.1) != position.map(\.value) else {
                throw versionsRemain("ListObjectVersions does not advance")
            }
            position = next
        }
        return ["Version", "DeleteMarker"].flatMap { kind in
            entries.reversed().filter { $0.name == kind }.map { $0["VersionId"]?.text ?? "null" }
        }
    }

    private func versionsRemain(_ cause: String) -> VaultError {
        .away(
            place: client.place,
            reason: "cannot delete from a versioned bucket: \(cause); allow "
                + "s3:ListBucketVersions and s3:DeleteObjectVersion, and check Object Lock")
    }
}

extension S3Client.Answer {
    fileprivate var isDeleteMarker: Bool { headers.first(name: "x-amz-delete-marker") == "true" }
}
