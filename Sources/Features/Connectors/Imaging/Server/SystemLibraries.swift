import CairnKit
import FoundationEssentials
import ImagingParser

/// DCMTK's data dictionary, zlib and glibc's iconv, for the DICOM reader.
struct SystemLibraries: DICOMEnvironment {
    /// A release's archive has its own dictionary, which takes precedence over the system's.
    private static var shareFolders: [String] {
        let program = try? FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe")
        let own = program.map { URL(filePath: $0).deletingLastPathComponent().path + "/../share" }
        return [own, "/usr/share", "/usr/local/share"].compactMap { $0 }
    }

    /// DCMTK's folder has its version in its name.
    private static let installed: DICOMDictionary? = shareFolders.lazy
        .flatMap { parent in
            ((try? FileManager.default.contentsOfDirectory(atPath: parent)) ?? [])
                .filter { $0.contains("dcmtk") }.sorted().map { "\(parent)/\($0)/dicom.dic" }
        }
        .compactMap { FileManager.default.contents(atPath: $0) }.first { _ in true }
        .map { DICOMDictionary(Array($0)) }

    var dictionary: DICOMDictionary {
        get throws {
            guard let dictionary = Self.installed else { throw PixelTools.notInstalled }
            return dictionary
        }
    }

    func inflate(_ bytes: ArraySlice<UInt8>, limitBytes: Int) -> [UInt8]? {
        Inflate.content(of: bytes, .raw, limitBytes: limitBytes)
    }

    /// A byte that is no character of the encoding becomes U+FFFD.
    func decode(_ bytes: [UInt8], encoding: String) -> String? {
        Iconv.utf8(bytes, from: encoding, isLossy: true).map { String(decoding: $0, as: UTF8.self) }
    }
}

extension DICOMFile {
    /// - Throws: `unprocessable`, with the reason.
    init(checking bytes: [UInt8]) throws {
        do {
            try self.init(bytes, SystemLibraries())
            try checkPixels()
        } catch let error as DICOMError { throw NodeError(malformed: error) }
    }
}

extension NodeError {
    init(malformed error: DICOMError) {
        self.init(
            .unprocessable, "invalid DICOM file: \(error)",
            hint: "export the instance again as a DICOM Part 10 file")
    }
}
