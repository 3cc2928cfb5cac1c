/// What an event did beyond being stored, or why it did nothing.
package struct EventEffect: Codable, Sendable, Equatable {
    /// The outcome in one word.
    package enum Result: String, CaseIterable, Codable, Sendable {
        case applied
        /// It takes effect, or its full effect, once an event that is missing has arrived.
        case waiting
        case noEffect
        /// An error declaration has withdrawn it.
        case retracted
        /// It is not stored.
        case refused
    }

    static let duplicate = EventEffect(.noEffect, "it was already stored")

    package let result: Result
    /// In lower case, and without a full stop.
    package let detail: String

    package init(_ result: Result, _ detail: String) {
        self.result = result
        self.detail = detail
    }
}
