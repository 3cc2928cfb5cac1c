/// What the readers of DICOM files and DICOMweb requests accept.
package enum DICOMLimits {
    /// One instance, also after inflation. It is in memory while it is read.
    package static let instanceBytesMax = 256 << 20
    /// One that is streamed. An Attachment's size has 31 bits.
    package static let streamedBytesMax = 2_000 << 20
    /// What a streamed instance may have before its largest value, and after it.
    package static let outlineBytesMax = 32 << 20
    /// Nested sequences. Structured reports, the deepest objects, stay below 20.
    package static let depthMax = 30
    /// Elements, items and fragments of one instance. Each takes 64 bytes of memory.
    package static let elementsMax = 1_000_000
    /// Frames of one instance.
    package static let framesMax = 100_000
    /// The DICOM JSON of one instance, without bulk data.
    package static let metadataBytesMax = 16 << 20
    /// Longer binary values are bulk data.
    static let inlineBinaryBytesMax = 1_024
    /// Longer values of any kind are bulk data.
    static let inlineValueBytesMax = 65_536
    /// The header fields of one part of a multipart body.
    static let partHeaderBytesMax = 8_192
    /// The entries of `Accept` that are read. Viewers send about ten.
    static let mediaRangesMax = 64
}

/// Why bytes are not a DICOM file, or not a multipart body. It quotes no attribute's value.
package struct DICOMError: Error, CustomStringConvertible, Sendable {
    package let description: String

    package init(_ description: String) { self.description = description }
}
