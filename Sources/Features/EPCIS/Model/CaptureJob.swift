import FHIR

/// What a capture does when some of its events are invalid or refused.
package enum CaptureErrorBehaviour: String, Sendable {
    /// Stores none of the events.
    case rollback
    /// Stores the others.
    case proceed
}

/// The outcome of a capture.
package struct CaptureJob: Sendable {
    /// An event that was not stored.
    package struct Failure: Sendable, Hashable {
        /// Its place in the document, from 0.
        package let event: Int
        /// Why, in lower case.
        package let reason: String
        /// Whether it breaks the standard, as opposed to a rule of the network.
        let isInvalid: Bool

        var text: String { "eventList[\(event)]: \(reason)" }
    }

    /// Errors that a job's record lists; it counts the rest.
    static let errorsMax = 1_000

    /// Its `captureID`.
    package let id: String
    let behaviour: CaptureErrorBehaviour
    let createdMs: Int64
    var finishedMs: Int64 = 0
    /// Events that this job stored.
    package internal(set) var stored = 0
    /// Events that the repository had already.
    package internal(set) var duplicates = 0
    /// In the order of the document.
    package internal(set) var errors: [Failure] = []

    /// Whether all events are in the repository.
    package var success: Bool { errors.isEmpty }

    /// As the REST binding has it, with three counts of this server's own.
    var json: [UInt8] {
        var writer = JSONWriter()
        writer.beginObject()
        writer.member("captureID", id)
        writer.member("createdAt", Instant.format(createdMs))
        writer.member("finishedAt", Instant.format(finishedMs))
        writer.key("running")
        writer.boolean(false)
        writer.key("success")
        writer.boolean(success)
        writer.member("captureErrorBehaviour", behaviour.rawValue)
        for (name, count) in [
            ("stored", stored), ("duplicate", duplicates), ("refused", errors.count),
        ] {
            writer.key(name + "Events")
            writer.integer(count)
        }
        writer.key("errors")
        writer.beginArray()
        for error in errors.prefix(Self.errorsMax) {
            writer.beginObject()
            writer.member("type", "epcisException:ValidationException")
            writer.member("title", error.isInvalid ? "Invalid event" : "Event refused")
            writer.key("status")
            writer.integer(400)
            writer.member("detail", error.text)
            writer.endObject()
        }
        writer.endArray()
        writer.endObject()
        return writer.bytes
    }
}
