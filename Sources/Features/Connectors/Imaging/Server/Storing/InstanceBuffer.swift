package import CairnKit
import ImagingParser

/// An instance that is arriving: in memory while it is small, and then encrypted on disk.
package struct InstanceBuffer {
    private let node: CairnNode
    private var bytes: [UInt8] = []
    private var spool: Spool?
    private var sizeBytes = 0

    /// An empty one.
    package init(_ node: CairnNode) { self.node = node }

    /// What it has in memory.
    package var heldBytes: Int { bytes.count }

    /// - Throws: `tooLarge` beyond the limit, and `storageFull`.
    package mutating func append(_ piece: [UInt8]) throws {
        sizeBytes += piece.count
        guard sizeBytes <= DICOMLimits.streamedBytesMax else {
            throw NodeError(
                .tooLarge, "the instance exceeds \(DICOMLimits.streamedBytesMax >> 20) MiB")
        }
        if bytes.isEmpty { bytes = piece } else { bytes += piece }
        guard sizeBytes > IntakeService.fileBytesMax else { return }
        try node.records.committer.space.check(forBytes: UInt64(bytes.count))
        if spool == nil { spool = try Spool(in: node.configuration.directory.path) }
        try spool?.append(bytes)
        bytes = []
    }

    /// Hands over all that has arrived, and is empty again.
    package mutating func finish() throws -> LargeFile {
        defer { self = InstanceBuffer(node) }
        return try spool?.finish() ?? LargeFile(bytes)
    }
}
