@testable import CLIKit
import FoundationEssentials
import Glibc
import Testing

@Suite("Files that commands write") struct FileWritingTests {
    private func inFolder(_ body: (String) throws -> Void) throws {
        let folder = FileManager.default.temporaryDirectory.appending(
            path: "cairn-writing-\(UUID().uuidString)")
        try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(at: folder) }
        try body(folder.path)
    }

    /// Otherwise `--out /dev/null` as root would replace the device.
    @Test func nonRegularFileIsNotReplaced() throws {
        try inFolder { folder in
            let pipe = folder + "/pipe"
            try #require(mkfifo(pipe, 0o600) == 0)
            #expect(throws: CommandFailure.self) { try FileWriting.write([1], to: pipe) }
            let kind = try FileManager.default.attributesOfItem(atPath: pipe)[.type]
            #expect(kind as? FileAttributeType != .typeRegular)
            #expect(try FileManager.default.contentsOfDirectory(atPath: folder) == ["pipe"])
        }
    }

    @Test func aFileIsReplaced() throws {
        try inFolder { folder in
            let path = folder + "/out"
            for bytes: [UInt8] in [[1, 2], [3]] {
                try FileWriting.write(bytes, to: path, isPrivate: true)
                #expect(try FileWriting.read(path, bytesMax: 9) == bytes)
            }
            #expect(throws: CommandFailure.self) { try FileStreaming(path) }
            #expect(try FileManager.default.contentsOfDirectory(atPath: folder) == ["out"])
        }
    }

    /// As on a stick: a file that comes once must not be lost there.
    @Test func aFileSystemThatKnowsNoLinksWillDo() throws {
        try inFolder { folder in
            let file = try FileStreaming(folder + "/out")
            try file.write([1, 2])
            try file.finish { _, _ in
                errno = EPERM
                return -1
            }
            #expect(try FileWriting.read(folder + "/out", bytesMax: 9) == [1, 2])
            #expect(try FileManager.default.contentsOfDirectory(atPath: folder) == ["out"])
        }
    }
}
