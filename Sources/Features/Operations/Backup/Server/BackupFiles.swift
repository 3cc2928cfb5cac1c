package import CairnKit
import Glibc

/// Where a backup lies: `TARGET/backup`, its list of files, and `TARGET/objects`, their contents by
/// digest. The list is replaced last, in one step: a backup that was cut off leaves the one before
/// as it was.
package struct BackupTarget {
    package let path: String

    package init(path: String) {
        self.path = path
    }

    /// A daily backup, with time to run.
    package static let ageMax = Duration.hours(36)

    static let magic = Array("cairn-backup-1\n".utf8)
    static let version: UInt32 = 1
    /// A list of some millions of files.
    static let manifestBytesMax = 512 << 20

    var manifest: String { path + "/backup" }
    private var objects: String { path + "/objects" }
    var scratch: String { path + "/scratch" }

    private func folder(_ name: String) -> String { "\(objects)/\(name.prefix(2))" }
    func object(_ digest: Digest) -> String {
        let name = "\(digest)"
        return "\(folder(name))/\(name.dropFirst(2))"
    }

    /// Makes the folders.
    func create() throws {
        try FileSystem.makeDirectory(path, mode: 0o700)
        try FileSystem.makeDirectory(objects, mode: 0o700)
    }

    /// The newest whole backup; `nil` where there is none.
    package func read() throws -> WireBackupManifest? {
        if FileSystem.isAbsent(manifest) { return nil }
        let bytes = try FileSystem.read(manifest, limitBytes: BackupTarget.manifestBytesMax)
        let damaged = NodeError(
            .damaged, "\(manifest) is not a valid backup manifest, or was altered",
            hint: "use another copy of the backup, or back up into an empty directory")
        let end = bytes.count - Digest.size
        guard end > BackupTarget.magic.count, bytes.starts(with: BackupTarget.magic),
            Digest.sha256(Array(bytes[..<end])).bytes == Array(bytes[end...]),
            let read = try? Wire.decode(
                WireBackupManifest.self, from: Array(bytes[BackupTarget.magic.count..<end]),
                what: "backup", limitBytes: BackupTarget.manifestBytesMax)
        else { throw damaged }
        guard read.version == BackupTarget.version else {
            throw NodeError(
                .damaged,
                "the backup has version \(read.version), expected \(BackupTarget.version)",
                hint: "use the version of cairn that made it, or a newer one")
        }
        return read
    }

    /// Puts the list of a whole backup in place.
    func write(_ manifest: WireBackupManifest) throws {
        let body = BackupTarget.magic + Wire.encode(manifest)
        try FileSystem.write(body + Digest.sha256(body).bytes, to: self.manifest, mode: 0o600)
    }

    /// Copies the first bytes of a file, all that are there now, and gives what was copied.
    func take(_ input: FileStream, _ cipher: ChannelCipher?) throws -> (
        bytes: UInt64, digest: Digest
    ) {
        let draft = "\(objects)/\(Identifier.random()).partial"
        let output = try FileStream(creating: draft)
        var isKept = false
        defer { if !isKept { unlink(draft) } }
        let (digest, bytes) =
            try cipher?.encrypt(input, to: output)
            ?? input.digest(upTo: input.size, passingTo: output.write)
        let place = object(digest)
        // One that was cut short there is replaced.
        if !holds(digest, bytes: bytes) {
            try output.sync()
            try FileSystem.makeDirectory(folder("\(digest)"), mode: 0o700)
            guard rename(draft, place) == 0 else { throw FileStream.failure("cannot write", place) }
            isKept = true
            try FileSystem.syncParent(of: place)
        }
        return (bytes, digest)
    }

    /// Keeps a small file's content. An object that was damaged in the backup is replaced.
    func take(_ content: [UInt8]) throws -> (digest: Digest, isNew: Bool) {
        let digest = Digest.sha256(content)
        if (try? FileSystem.read(object(digest), limitBytes: content.count)) == content {
            return (digest, false)
        }
        try FileSystem.makeDirectory(folder("\(digest)"), mode: 0o700)
        try FileSystem.write(content, to: object(digest), mode: 0o600)
        return (digest, true)
    }

    /// Whether an object is there, with that length.
    package func holds(_ digest: Digest, bytes: UInt64) -> Bool {
        var status = stat()
        return stat(object(digest), &status) == 0 && UInt64(clamping: status.st_size) == bytes
    }

    /// Removes what no list names any more, and what was cut off.
    func sweep(keeping manifest: WireBackupManifest) throws {
        let kept = Set(manifest.files.compactMap { Digest($0.digest) })
        for name in try FileSystem.names(in: objects) {
            if name.hasSuffix(".partial") {
                unlink("\(objects)/\(name)")
                continue
            }
            for rest in try FileSystem.names(in: "\(objects)/\(name)") {
                guard let digest = Digest(hex: name + rest), !kept.contains(digest) else {
                    continue
                }
                unlink("\(objects)/\(name)/\(rest)")
            }
        }
    }
}

extension FileStream {
    /// Reads the rest of the file, or `limit` bytes of it, and returns their SHA-256 and count.
    package func digest(
        upTo limit: UInt64 = .max, passingTo visit: ([UInt8]) throws -> Void = { _ in }
    ) throws -> (digest: LedgerCore.Digest, bytes: UInt64) {
        var hasher = SHA256()
        var bytes: UInt64 = 0
        while bytes < limit {
            let piece = try read(Int(min(1 << 20, limit - bytes)))
            if piece.isEmpty { break }
            hasher.update(data: piece)
            try visit(piece)
            bytes += UInt64(piece.count)
        }
        return (Digest(hasher.finalize()), bytes)
    }
}
