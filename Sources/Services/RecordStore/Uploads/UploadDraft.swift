import LedgerCore
import Vault

/// An unfinished upload with the parameters of its first request, which are stored encrypted beside
/// it.
struct UploadDraft: Sendable {
    var upload: ResumableUpload
    /// The future version's sidecar, as planned at the start.
    let sidecar: Sidecar
    /// The author's `Cairn-Stamp`, if the request carried one. Its window may have ended.
    private(set) var stamp: StampedRequest?
    /// The whole file's length, once known.
    private(set) var lengthBytes: UInt64?
    /// Whether it is finished or abandoned, and can leave the table.
    var hasEnded = false

    private static let sidecarPart = "sidecar"
    private static let stampPart = "stamp"
    private static let lengthPart = "length"
    private static let intentPart = "intent"

    /// Saves a new upload's parameters.
    init(
        _ upload: ResumableUpload, sidecar: Sidecar, stamp: StampedRequest?, lengthBytes: UInt64?
    ) async throws {
        self.upload = upload
        self.sidecar = sidecar
        if let stamp { try await setStamp(stamp) }
        if let lengthBytes { try await setLength(lengthBytes) }
        // Written last, since it marks the draft as valid.
        try await upload.write(Self.sidecarPart, sidecar.bytes)
    }

    /// Loads a draft after a restart; `nil` if its creation was interrupted.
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

    /// The intent submitted for it; `nil` before submission.
    func intent() async throws -> ReceivedIntent? {
        try await upload.read(Self.intentPart).map { try ReceivedIntent(bytes: $0) }
    }

    func setIntent(_ intent: ReceivedIntent) async throws {
        try await upload.write(Self.intentPart, intent.bytes)
    }
}
