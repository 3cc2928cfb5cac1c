import CairnKit

/// What a capture does when some of its events are invalid or refused.
package enum CaptureErrorBehaviour: String, CaseIterable, Codable, Sendable {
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
    var document: Document {
        let listed = errors.prefix(Self.errorsMax).map {
            Document.Problem(
                type: "epcisException:ValidationException",
                title: $0.isInvalid ? "Invalid event" : "Event refused", detail: $0.text,
                status: 400)
        }
        return Document(
            captureID: id, createdAt: Instant.format(createdMs),
            finishedAt: Instant.format(finishedMs), running: false, success: success,
            captureErrorBehaviour: behaviour, storedEvents: stored, duplicateEvents: duplicates,
            refusedEvents: errors.count, errors: listed)
    }

    struct Document: Codable {
        struct Problem: Codable {
            let type, title, detail: String
            let status: Int
        }

        let captureID, createdAt, finishedAt: String
        let running, success: Bool
        let captureErrorBehaviour: CaptureErrorBehaviour
        let storedEvents, duplicateEvents, refusedEvents: Int
        let errors: [Problem]
    }
}
