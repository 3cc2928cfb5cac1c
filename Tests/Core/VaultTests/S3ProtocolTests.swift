import NIOHTTP1
@testable import S3Backend
import TestSupport
import Testing
@testable import Vault

/// Behaviour that S3 permits and a plain bucket rarely shows; see `Tests/Interop/s3.py`.
@Suite(
    "S3 protocol", .serialized,
    .enabled(if: S3Service.isThere, Comment(rawValue: S3Service.absence)))
struct S3ProtocolTests {
    private let name = String(repeating: "7", count: 64)
    private let folder: TestFolder
    private let service: S3Service

    init() throws {
        folder = try TestFolder()
        service = try S3Service.shared.get()
    }

    private func set(_ mode: String?) throws { try service.set(mode, below: folder.prefix("p")) }

    /// A fragment with three versions, which take two pages to list.
    private func versioned() async throws -> S3Provider {
        var provider = try S3Provider.test("p", in: folder, bucket: "versioned")
        provider.listedKeys = 2
        for _ in 0..<3 { try await provider.put(name, [1, 2]) }
        return provider
    }

    /// What boto3 finds in the versioned bucket.
    private func stored() throws -> String { try service.boto3("versions", folder.prefix("p")) }

    @Test func aTruncatedPageMayHaveNoKeys() async throws {
        var provider = try S3Provider.test("p", in: folder)
        provider.listedKeys = 2
        let names = (1...5).map { String(repeating: "\($0)", count: 64) }
        for name in names { try await provider.put(name, [1]) }
        try set("sparse")
        let first = try await provider.list(after: nil)
        #expect(first.names.isEmpty && first.next != nil)
        #expect(try await provider.all() == names)
    }

    /// With `head-unversioned`, only the delete marker reveals versioning.
    @Test(arguments: [nil, "head-unversioned"])
    func deletionRemovesVersionsAndMarkers(_ mode: String?) async throws {
        let provider = try await versioned()
        let neighbour = provider.client.bucket.key(name) + ".copy"
        _ = try await provider.client.send(.init(method: .PUT, key: neighbour, body: [1]))
        try set(mode)
        for _ in 0..<2 { try await provider.delete(name) }
        #expect(try await provider.head(name) == nil)
        #expect(try stored() == "1 versions, 0 markers\n")
    }

    @Test(.enabled(if: Soak.isOn, "only make soak runs it"))
    func deletionFindsVersionsBehindAMarker() async throws {
        let provider = try await versioned()
        let key = provider.client.bucket.key(name)
        _ = try await provider.client.send(.init(method: .DELETE, key: key))
        try set("versions-locked")
        await #expect(throws: VaultError.self) { try await provider.delete(name) }
        #expect(try stored() == "3 versions, 1 markers\n")
        try set(nil)
        try await provider.delete(name)
        #expect(try stored() == "0 versions, 0 markers\n")
    }

    /// Retries fail too, and the fragment stays visible to drains and erasure audits.
    @Test(arguments: ["versions-locked", "versions-unlisted", "versions-kept"])
    func deletionFailsWhileVersionsRemain(_ mode: String) async throws {
        let provider = try await versioned()
        try set(mode)
        for _ in 0..<2 {
            let error = await #expect(throws: VaultError.self) { try await provider.delete(name) }
            #expect(error?.description.contains("versioned bucket") == true)
        }
        #expect(try await provider.head(name) == 2)
        #expect(try await provider.all() == [name])
        try set(nil)
        try await provider.delete(name)
        #expect(try stored() == "0 versions, 0 markers\n")
    }

    @Test func aMarkerWithoutAVersionListingFails() async throws {
        let provider = try await versioned()
        try set("versions-unsupported")
        await #expect(throws: VaultError.self) { try await provider.delete(name) }
    }

    @Test(arguments: ["versions-unlisted", "versions-unsupported", "version-ids"])
    func anUnversionedBucketNeedsNoVersionListing(_ mode: String) async throws {
        let provider = try S3Provider.test("p", in: folder)
        try await provider.put(name, [1, 2])
        try set(mode)
        for _ in 0..<2 { try await provider.delete(name) }
        #expect(try await provider.head(name) == nil)
    }

    @Test func anErrorInsideA200IsRetried() async throws {
        let provider = try S3Provider.test("p", in: folder, partBytes: 5 << 20)
        let bytes = [UInt8](repeating: 7, count: (5 << 20) + 1)
        try set("complete-fails")
        let error = await #expect(throws: VaultError.self) {
            try await provider.put(name, bytes[...])
        }
        #expect(error?.description.contains("InternalError") == true)
        #expect(try await provider.head(name) == nil)
        try set("complete-fails-once")
        try await provider.put(name, bytes[...])
        #expect(try await provider.head(name) == bytes.count)
    }

    @Test func anObjectMayLookLikeAnError() async throws {
        let provider = try S3Provider.test("p", in: folder)
        let bytes = Array("<Error><Code>InternalError</Code></Error>".utf8)
        try await provider.put(name, bytes[...])
        #expect(try await provider.get(name) == bytes)
    }
}
