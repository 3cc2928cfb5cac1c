import CairnKit
import FoundationEssentials

/// An extract on disk.
struct ExtractFolder {
    let path: String

    /// More than a node makes.
    private static let fileBytesMax = 256 << 20

    static func invalid(_ message: String) -> CommandFailure {
        CommandFailure(
            .checkFailed, "invalid-extract", message,
            hint: "do not rely on this copy; get the original, or make a new extract")
    }

    /// Makes the folder. Files of an earlier extract could have patients who have since withdrawn.
    func prepare() throws {
        let files = FileManager.default
        let unusable = CommandFailure.usage(
            "\(path) is not a folder that can be written", hint: "check the path")
        let names: [String]
        do {
            try files.createDirectory(
                atPath: path, withIntermediateDirectories: true,
                attributes: [.posixPermissions: 0o700])
            names = try files.contentsOfDirectory(atPath: path)
        } catch { throw unusable }
        guard files.isWritableFile(atPath: path) else { throw unusable }
        guard names.isEmpty else {
            throw CommandFailure.usage("\(path) is not empty", hint: "give --out a new folder")
        }
    }

    func write(_ files: [ZipArchive.File]) throws {
        for (name, bytes) in files {
            try FileWriting.write(bytes, to: try place(of: name), isPrivate: true)
        }
    }

    /// Checks the signature and every file. Whose the signing key is remains to be checked.
    func verify() throws -> Manifest {
        let bytes = try FileWriting.read(place(of: Manifest.fileName), bytesMax: Self.fileBytesMax)
        guard let manifest = try? JSONDecoder().decode(Manifest.self, from: Data(bytes)) else {
            throw Self.invalid("\(Manifest.fileName) is not the manifest of an extract")
        }
        guard manifest.isSigned(bytes, with: try read(Manifest.signatureName)) else {
            throw Self.invalid("\(Manifest.fileName) does not match its signature")
        }
        for file in manifest.files where "\(Digest.sha256(try read(file.name)))" != file.sha256 {
            throw Self.invalid("\(file.name) was changed: its SHA-256 is not the manifest's")
        }
        // A pattern such as *.csv would load these, too.
        let others = try FileManager.default.contentsOfDirectory(atPath: path).filter { name in
            name.hasSuffix("." + manifest.format) && !manifest.files.contains { $0.name == name }
        }
        if let other = others.min() { throw Self.invalid("\(other) is not in the manifest") }
        return manifest
    }

    private func read(_ name: String) throws -> [UInt8] {
        let place = try place(of: name)
        guard FileManager.default.fileExists(atPath: place) else {
            throw Self.invalid("\(name) is missing")
        }
        return try FileWriting.read(place, bytesMax: Self.fileBytesMax)
    }

    private func place(of name: String) throws -> String {
        let parts = name.split(separator: ".", omittingEmptySubsequences: false)
        guard parts.count == 2, parts.allSatisfy(ExtractRequest.isName) else {
            throw Self.invalid("the extract has a file with an invalid name")
        }
        return path + "/" + name
    }
}
