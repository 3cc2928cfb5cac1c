import CairnKit
import FoundationEssentials
import Glibc
import S3Backend

/// The folder or bucket of a continuous backup. See docs/design/vault.md.
package struct BackupLocation: Sendable {
    /// The target without a bucket's options.
    package let name: String
    /// The target with a bucket's options.
    let target: String
    /// Stores the ``BackupObject``s.
    let log: any StorageBackend
    /// Stores packs and large pieces of files, which outlast a snapshot.
    let blobs: any StorageBackend

    /// Whether `name` is a path.
    package var isFolder: Bool { log.isNear }

    /// Reads a path, or `s3://BUCKET/PREFIX?NAME=VALUE&…`.
    package init(_ text: String) throws {
        let backend: (String) throws -> any StorageBackend
        if text.contains("://") || text.isEmpty {
            name = String(text.prefix { $0 != "?" })
            backend = { try Self.bucket(text, folder: $0) }
        } else {
            name = DataDirectory(text).path
            backend = { [name] in DirectoryProvider(name: "backup", path: "\(name)/\($0)") }
        }
        target = text.contains("://") ? text : URL(filePath: name).path
        log = try backend("continuous/log")
        blobs = try backend("continuous/blobs")
    }

    private static func bucket(_ text: String, folder: String) throws -> S3Provider {
        func unusable(_ why: String) -> CommandFailure {
            .usage(
                why,
                hint: "give a folder, or s3://BUCKET/PREFIX?region=…&endpoint=URL&credentials=FILE")
        }
        guard let url = text.wholeMatch(of: /s3:\/\/([^\/?@]+)([^?@]*)\??(.*)/) else {
            throw unusable("the backup's target is neither a folder nor an s3:// URL")
        }
        var options = ["region": "AWS_REGION", "endpoint": "AWS_ENDPOINT_URL"].compactMapValues {
            (name: String) in
            getenv(name).map { String(cString: $0) }
        }
        for pair in url.3.split(separator: "&") {
            guard let option = pair.wholeMatch(of: /(region|endpoint|credentials|addressing)=(.+)/)
            else {
                throw unusable(
                    "the backup's URL has an unknown option \(pair.prefix { $0 != "=" })")
            }
            options[String(option.1)] = String(option.2)
        }
        let region = options["region"] ?? "us-east-1"
        do throws(VaultError) {
            guard let style = S3Bucket.Addressing(rawValue: options["addressing"] ?? "path") else {
                throw .refused("addressing must be path or host")
            }
            let bucket = try S3Bucket(
                endpoint: options["endpoint"] ?? "https://s3.\(region).amazonaws.com",
                bucket: String(url.1), region: region,
                prefix: (url.2.split(separator: "/") + [folder[...]]).joined(separator: "/"),
                addressing: style)
            return S3Provider(
                name: "backup", bucket: bucket,
                credentials: options["credentials"].map { .file($0) } ?? .environment)
        } catch { throw unusable("\(error)") }
    }

    func listing() async throws -> BackupListing {
        BackupListing(try await log.allNames().compactMap(BackupObject.init))
    }
}

extension StorageBackend {
    func allNames() async throws -> [String] {
        if isNear, FileSystem.isAbsent(place) { return [] }
        var names = [String]()
        var cursor = String?.none
        repeat {
            let page = try await list(after: cursor)
            names += page.names
            cursor = page.next
        } while cursor != nil
        return names
    }
}

extension AccessSeal {
    /// Binds an object's encryption to its name.
    static func number(ofObject name: String) -> UInt64 {
        UInt64(networkOrder: Digest.sha256(Array(name.utf8)).bytes.prefix(8)) | 1 << 63
    }
}
