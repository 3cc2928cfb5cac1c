package import CairnKit
import ImagingParser

/// An instance's file of any size, read in ranges.
extension LargeFile {
    /// One that is in memory.
    package init(_ bytes: [UInt8]) {
        self.init(sizeBytes: bytes.count) { $0 == bytes.indices ? bytes : Array(bytes[$0]) }
    }

    /// A stored one. The caller has decided about the read.
    init(_ file: StoredFile, _ records: Records) {
        self.init(sizeBytes: file.sizeBytes) { range in
            var bytes: [UInt8] = []
            guard !range.isEmpty else { return bytes }
            for try await piece in try records.stream(file, range: range) { bytes += piece }
            return bytes
        }
    }

    /// Whether it is never in memory as a whole.
    var isStreamed: Bool { sizeBytes > DICOMLimits.instanceBytesMax }

    /// The memory to reserve for working on it.
    package var workingBytes: Int { isStreamed ? 2 * DICOMLimits.outlineBytesMax : sizeBytes }

    static let onlyAsStored = NodeError(
        .notAcceptable,
        "an instance above \(DICOMLimits.instanceBytesMax >> 20) MiB is sent only as it is stored",
        hint: "retrieve it, or some of its frames, with transfer-syntax=*")

    /// - Throws: `onlyAsStored`.
    func whole() async throws -> [UInt8] {
        guard !isStreamed else { throw Self.onlyAsStored }
        return try await read(0..<sizeBytes)
    }

    /// - Throws: `unprocessable`, with the reason.
    func outline() async throws -> DICOMOutline {
        do {
            return try await DICOMOutline(sizeBytes: sizeBytes, SystemLibraries(), read: read)
        } catch let error as DICOMError { throw NodeError(malformed: error) }
    }

    /// With changed attributes; `nil` if `change` gives that.
    func rewritten(_ change: (DICOMFile) -> [UInt8]?) async throws -> LargeFile? {
        guard isStreamed else {
            return change(try DICOMFile(checking: try await whole())).map { LargeFile($0) }
        }
        let outline = try await outline()
        return try change(outline.file).map(outline.whole).map {
            LargeFile(sizeBytes: $0.sizeBytes, read: $0.read)
        }
    }

    /// With the patient's current identity, if that is given.
    func naming(_ patient: [DICOMTag: String]?) async throws -> LargeFile {
        guard let patient else { return self }
        return try await rewritten { $0.renamed(to: patient) } ?? self
    }
}

extension StoredFile {
    /// Whether it is never in memory as a whole.
    var isStreamed: Bool { sizeBytes > DICOMLimits.instanceBytesMax }
}
