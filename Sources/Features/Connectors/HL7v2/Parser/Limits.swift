/// Bounds on a message. Nesting is fixed by the format: field, repetition, component, subcomponent.
package enum HL7Limits {
    /// Room for a report with a scanned document.
    package static let messageBytesMax = 8 << 20
    /// Of a file that is sent: as Base64 it must fit in a message.
    package static let attachmentBytesMax = 5 << 20
    /// A text report has one segment for each line.
    package static let segmentsMax = 10_000
    /// Messages, headers and trailers of a batch in one frame, whose sender waits for the answer.
    package static let batchPartsMax = 10_000
    /// The widest standard segment has 72.
    package static let fieldsMax = 256
    /// Of any field but OBX-5, which carries documents.
    package static let fieldBytesMax = 64 << 10
    /// Of any field but OBX-5, which may have one for each line of a text.
    package static let repetitionsMax = 1_000
    /// All resources of a message are written in one transaction.
    package static let resourcesMax = 900
}

/// A message is malformed or cannot be mapped. The text names the place, and never a value.
package struct HL7Error: Error, Sendable, CustomStringConvertible {
    package let description: String

    init(_ description: String) { self.description = description }
}
