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

    /// Errors, and effects, that a job's record lists; it counts the rest.
    static let errorsMax = 1_000

    /// Its `captureID`.
    package let id: String
    let behaviour: CaptureErrorBehaviour
    let createdMs: Int64
    var finishedMs: Int64 = 0
    /// Whether one of its new events is a recall.
    var hasRecall = false
    /// Events that this job stored.
    package internal(set) var stored = 0
    /// Events that the repository had already.
    package internal(set) var duplicates = 0
    /// In the order of the document.
    package internal(set) var errors: [Failure] = []
    /// What the stored events did, by their places in the document.
    package internal(set) var effects: [Int: EventEffect] = [:]

    /// Whether all events are in the repository.
    package var success: Bool { errors.isEmpty }

    /// As the REST binding has it, with counts and effects of this server's own.
    var document: Document {
        let loss =
            "; nothing of the document was stored" + (hasRecall ? ", not even its recall" : "")
        let listed = errors.prefix(Self.errorsMax).map {
            Document.Problem(
                type: "epcisException:ValidationException",
                title: $0.isInvalid ? "Invalid event" : "Event refused",
                detail: $0.text + (behaviour == .rollback ? loss : ""), status: 400)
        }
        func rank(_ event: (key: Int, value: EventEffect)) -> (Int, Int) {
            let isPlain = event.value.result == .applied || event.value == .duplicate
            return (event.value.result == .waiting ? 0 : isPlain ? 2 : 1, event.key)
        }
        let reported = effects.sorted { rank($0) < rank($1) }.prefix(Self.errorsMax).map {
            Document.Effect(event: $0.key, result: $0.value.result, detail: $0.value.detail)
        }
        let applied = effects.values.count { $0.result == .applied }
        let waiting = effects.values.count { $0.result == .waiting }
        return Document(
            captureID: id, createdAt: Instant.format(createdMs),
            finishedAt: Instant.format(finishedMs), running: false, success: success,
            captureErrorBehaviour: behaviour, storedEvents: stored, duplicateEvents: duplicates,
            refusedEvents: errors.count, errors: listed, appliedEvents: applied,
            waitingEvents: waiting, effects: reported)
    }

    struct Document: Codable {
        struct Problem: Codable {
            let type, title, detail: String
            let status: Int
        }

        struct Effect: Codable {
            let event: Int
            let result: EventEffect.Result
            let detail: String
        }

        let captureID, createdAt, finishedAt: String
        let running, success: Bool
        let captureErrorBehaviour: CaptureErrorBehaviour
        let storedEvents, duplicateEvents, refusedEvents: Int
        let errors: [Problem]
        /// Jobs from before 0.9.0 have none of these.
        let appliedEvents, waitingEvents: Int?
        let effects: [Effect]?
    }
}
