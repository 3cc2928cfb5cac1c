import LedgerCore
import Vault

/// An unfinished file: what has come of it, and what the request that began it asked for. That is
/// kept beside the upload, sealed.
struct UploadDraft: Sendable {
    var upload: ResumableUpload
    /// Of the version to be, as of the beginning.
    let sidecar: Sidecar
    /// The author's own stamp, where the request carried one. Its window may have ended.
    private(set) var stamp: StampedRequest?
    /// Of the whole file, once it is known.
    private(set) var lengthBytes: UInt64?
    /// It needs no place among the unfinished ones any more.
    var hasEnded = false

    private static let sidecarPart = "sidecar"
    private static let stampPart = "stamp"
    private static let lengthPart = "length"
    private static let intentPart = "intent"

    /// Keeps what a new upload is for.
    init(
        _ upload: ResumableUpload, sidecar: Sidecar, stamp: StampedRequest?, lengthBytes: UInt64?
    ) async throws {
        self.upload = upload
        self.sidecar = sidecar
        if let stamp { try await setStamp(stamp) }
        if let lengthBytes { try await setLength(lengthBytes) }
        // Last, for an upload without it is none.
        try await upload.write(Self.sidecarPart, sidecar.bytes)
    }

    /// Finds one again after a start; `nil` where its beginning was cut off.
    init?(resuming upload: ResumableUpload) async throws {
        guard let sidecar = try await upload.read(Self.sidecarPart) else { return nil }
        self.upload = upload
        self.sidecar = try Sidecar(bytes: sidecar)
        stamp = try await upload.read(Self.stampPart).map {
            try StampedRequest(header: String(decoding: $0, as: UTF8.self))
        }
        lengthBytes = try await upload.read(Self.lengthPart).flatMap {
            UInt64(String(decoding: $0, as: UTF8.self))
        }
    }

    var sizeBytes: UInt64 { UInt64(upload.sizeBytes) }

    /// When it began, milliseconds since 1970.
    var beganMs: UInt64 { UInt64(clamping: sidecar.lastUpdatedMs) }

    mutating func setStamp(_ stamp: StampedRequest) async throws {
        guard self.stamp != stamp else { return }
        try await upload.write(Self.stampPart, Array(stamp.header.utf8))
        self.stamp = stamp
    }

    mutating func setLength(_ bytes: UInt64) async throws {
        guard lengthBytes != bytes else { return }
        try await upload.write(Self.lengthPart, Array(String(bytes).utf8))
        lengthBytes = bytes
    }

    /// The intent that was handed in for it; `nil` before that.
    func intent() async throws -> ReceivedIntent? {
        try await upload.read(Self.intentPart).map { try ReceivedIntent(bytes: $0) }
    }

    func setIntent(_ intent: ReceivedIntent) async throws {
        try await upload.write(Self.intentPart, intent.bytes)
    }
}
