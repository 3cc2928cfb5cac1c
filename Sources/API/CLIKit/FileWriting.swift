import FoundationEssentials
import Identity

/// Files that commands write and read: whole or not at all.
package enum FileWriting {
    /// Replaces any existing file, unless that contains secret keys.
    ///
    /// - Parameter isPrivate: makes the file readable only by its owner, as for patient data.
    package static func write(_ bytes: [UInt8], to path: String, isPrivate: Bool = false) throws {
        guard !SecretFile.hasKeys(path) else {
            throw CommandFailure.usage(
                "\(path) contains secret keys and will not be overwritten",
                hint: "choose another path")
        }
        let files = FileManager.default
        guard files.isReadableFile(atPath: path) || !files.fileExists(atPath: path) else {
            throw CommandFailure.usage(
                "\(path) cannot be read and may contain secret keys, so it will not be overwritten",
                hint: "choose another path")
        }
        let file = try FileStreaming(path, mode: isPrivate ? 0o600 : 0o666, replaces: true)
        try file.write(bytes)
        try file.finish()
    }

    package static func read(_ path: String, bytesMax: Int) throws -> [UInt8] {
        guard let data = try? Data(contentsOf: URL(filePath: path)) else {
            throw CommandFailure.usage("\(path) cannot be read", hint: "check the path")
        }
        guard data.count <= bytesMax else {
            throw CommandFailure.usage("\(path) is too large", hint: "check the path")
        }
        return [UInt8](data)
    }
}
