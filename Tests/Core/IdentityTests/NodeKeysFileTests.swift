import Crypto
import Foundation
import LedgerCore
import Synchronization
import TestSupport
import Testing

@testable import Identity

private func said(_ secret: String) -> SecretSource { .asking { _ in secret } }

/// The file of a node's keys under a passphrase, while a node runs on it and while none does.
@Suite struct NodeKeysFileTests {
    private struct Stage {
        let folder: TemporaryFolder
        let file: NodeKeysFile
        let keys: NodeKeys

        init() throws {
            folder = try TemporaryFolder()
            file = NodeKeysFile(path: folder.file("node.keys"))
            keys = try NodeKeys.generate()
            try keys.write(to: file.path)
        }

        func protect(_ old: String = "", new: String, isRunning: Bool = false) throws {
            try file.protect(
                as: .passphrase(.minimum), said(old), new: said(new), isRunning: isRunning)
        }

        var bytes: [UInt8] {
            get throws { [UInt8](try Data(contentsOf: URL(filePath: file.path))) }
        }
    }

    @Test func thePassphraseOpensItAndNothingElse() throws {
        let stage = try Stage()
        #expect(try stage.file.protection() == .file)
        try stage.protect(new: "first")
        #expect(try stage.file.protection() == .passphrase(.minimum))
        let text = String(decoding: try stage.bytes, as: UTF8.self)
        #expect(!text.contains("ed25519") && !text.contains("handover"))
        #expect(try stage.file.open(said("first")).keys.rendered == stage.keys.rendered)
        #expect { try stage.file.open(said("other")) } throws: { code($0, .wrongPassphrase) }
        #expect { try NodeKeys.read(stage.file.path) } throws: { code($0, .passphraseNeeded) }
        #expect { try stage.file.open(.none) } throws: { code($0, .passphraseNeeded) }

        #expect { try stage.protect("other", new: "third") } throws: { code($0, .wrongPassphrase) }
        try stage.protect("first", new: "second")
        #expect { try stage.file.open(said("first")) } throws: { code($0, .wrongPassphrase) }
        #expect(try stage.file.open(said("second")).keys.rendered == stage.keys.rendered)
        try stage.file.protect(as: .file, said("second"), new: .none, isRunning: false)
        #expect(try NodeKeys.read(stage.file.path).rendered == stage.keys.rendered)
        let mode = try FileManager.default.attributesOfItem(atPath: stage.file.path)
        #expect(mode[.posixPermissions] as? Int == 0o600)
    }

    @Test func everyFlippedBitIsRefused() throws {
        let stage = try Stage()
        try stage.protect(new: "p")
        let bytes = try stage.bytes
        for place in bytes.indices {
            for bit in 0..<8 {
                var altered = bytes
                altered[place] ^= 1 << UInt8(bit)
                #expect(throws: KeyFileError.self) {
                    guard SealedKeys.format.isVersion(of: altered) else {
                        _ = try NodeKeys(bytes: altered, path: "p")
                        return
                    }
                    _ = try SealedKeys(altered, path: "p")
                }
            }
        }
    }

    /// Nothing that a command writes takes the place of keys, whatever their file's version.
    @Test func eachVersionIsKnownAsAFileOfKeys() throws {
        let stage = try Stage()
        let path = stage.file.path
        #expect(SecretFile.hasKeys(path))
        _ = try stage.file.change(try stage.file.open(.none)) { try $0.renew(.token, nowMs: 7) }
        #expect(SecretFile.hasKeys(path))
        try stage.protect(new: "p")
        #expect(SecretFile.hasKeys(path))
        let other = try stage.folder.write([1], "other")
        #expect(!SecretFile.hasKeys(other))
    }

    @Test func aReaderNeverSeesTheZerosOfAReplacedFile() throws {
        let stage = try Stage()
        let file = stage.file
        let isDone = Mutex(false)
        let known = try file.open(.none)
        Thread.detachNewThread {
            for _ in 0..<200 { _ = try? file.change(known) { _ in true } }
            isDone.withLock { $0 = true }
        }
        var seen = Set<[UInt8]>()
        repeat { seen.insert(try SecretFile.read(file.path)) } while !isDone.withLock({ $0 })
        #expect(try seen == [stage.bytes])
    }

    /// A draft that a crash left, and the file itself, held the keys in the clear. A copy made of
    /// hard links is another's.
    @Test func whatLayOpenIsWrittenOver() throws {
        let stage = try Stage()
        let open = try stage.bytes
        let draft = try stage.folder.write(open, "node.keys.0123.tmp")
        let held = try FileHandle(forReadingFrom: URL(filePath: draft))
        let old = try FileHandle(forReadingFrom: URL(filePath: stage.file.path))
        try stage.protect(new: "p")
        #expect(try stage.folder.names() == ["node.keys"])
        for handle in [held, old] {
            let left = try handle.readToEnd() ?? Data()
            #expect(left.count == open.count && left.allSatisfy { $0 == 0 })
        }

        let other = try Stage()
        try FileManager.default.linkItem(
            atPath: other.file.path, toPath: other.folder.file("copy"))
        try other.protect(new: "p")
        #expect(try NodeKeys.read(other.folder.file("copy")).rendered == other.keys.rendered)
    }

    /// The passphrase changes under a node, which goes on to change keys.
    @Test func aNodeThatRunsTakesTheNewRootOver() throws {
        let stage = try Stage()
        var known = try stage.file.open(.none)
        for (old, new) in [("", "one"), ("one", "two")] {
            try stage.protect(old, new: new, isRunning: true)
            #expect(try stage.file.isHandedOver())
            // Whoever starts now needs the new passphrase alone.
            #expect(try stage.file.open(said(new)).keys.rendered == known.keys.rendered)
            known = try stage.file.change(known) { _ in false }
            #expect(try !stage.file.isHandedOver())
            known = try stage.file.change(known) { try $0.renew(.token, nowMs: 7) }
            #expect(try stage.file.open(said(new)).keys.rendered == known.keys.rendered)
        }
        #expect(known.keys.earlier(.token).count == 2)
        #expect { try stage.file.open(said("one")) } throws: { code($0, .wrongPassphrase) }
        try stage.file.protect(as: .file, said("two"), new: .none, isRunning: true)
        known = try stage.file.change(known) { try $0.renew(.claim, nowMs: 8) }
        #expect(try NodeKeys.read(stage.file.path).rendered == known.keys.rendered)
    }

    /// Somebody put another file there, such as an older backup.
    @Test func aFileThatWasReplacedIsLeftAlone() throws {
        let stage = try Stage()
        let known = try stage.file.open(.none)
        try NodeKeys.generate().write(to: stage.file.path, overwrite: true)
        let found = try stage.bytes
        #expect { try stage.file.change(known) { try $0.renew(.token, nowMs: 1) } } throws: {
            code($0, .damaged)
        }
        #expect(try stage.bytes == found)
    }

    @Test func replacedKeysAreKeptAndForgotten() throws {
        var keys = try NodeKeys.generate()
        let first = keys
        for (kind, ms) in [(NodeKeys.Kind.token, 1), (.storage, 2), (.claim, 3), (.token, 4)] {
            let isRenewed = try keys.renew(kind, nowMs: UInt64(ms))
            #expect(isRenewed)
        }
        let read = try NodeKeys(bytes: keys.rendered, path: "p")
        #expect(read.rendered == keys.rendered)
        #expect(read.earlier.map(\.endedMs) == [4, 3, 2, 1])
        #expect(read.earlierStorageRoots == [first.storageRoot])
        let tokens = read.earlierTokenKeys.map(\.rawRepresentation)
        #expect(tokens.count == 2 && tokens[1] == first.token.rawRepresentation)
        let forgets = (0..<2).map { _ in keys.forget(.token, endedBeforeMs: 4) }
        #expect(forgets == [true, false] && keys.earlier(.token).count == 1)
        while try keys.renew(.claim, nowMs: .max) {}
        #expect(keys.earlier.count == NodeKeys.earlierMax)
        // So many can be read back, sealed too.
        let stage = try Stage()
        try keys.write(to: stage.file.path, overwrite: true)
        try stage.protect(new: "p")
        #expect(try stage.file.open(said("p")).keys.rendered == keys.rendered)
    }

    @Test func secretsComeFromFilesAndPipesThatOthersCannotRead() throws {
        let folder = try TemporaryFolder()
        let file = try folder.write(Array("spring tide\nmore\n".utf8), "one", mode: 0o640)
        #expect(try SecretSource.file(file).secret("") == "spring tide")
        let open = try folder.write(Array("x".utf8), "two", mode: 0o644)
        #expect { try SecretSource.file(open).secret("") } throws: { code($0, .notPrivate) }
        let empty = try folder.write(Array("\n".utf8), "three")
        #expect { try SecretSource.file(empty).secret("") } throws: { code($0, .invalidValue) }
        #expect { try SecretSource.file(folder.file("no")).secret("") } throws: {
            code($0, .notFound)
        }
        let pipe = Pipe()
        try pipe.fileHandleForWriting.write(contentsOf: Data("from a pipe\n".utf8))
        try pipe.fileHandleForWriting.close()
        let path = "/dev/fd/\(pipe.fileHandleForReading.fileDescriptor)"
        let source = SecretSource.file(path)
        #expect(try source.secret("") == "from a pipe")
        #expect(try source.secret("") == "from a pipe", "a pipe is read once, and asked twice")
        #expect(source.state() == nil && SecretSource.file(file).state() != nil)
    }
}
