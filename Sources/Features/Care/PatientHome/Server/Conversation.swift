import CairnKit

/// The messages between one patient or guardian and the care team about one topic.
struct Conversation: PatientRecordValue {
    struct Message: Codable, Sendable {
        let person: Identifier
        /// Empty for a refill request without a remark.
        let text: String
        let atMs: Int64
        /// The key of the form that sent the message, so that a repeated submission adds nothing.
        let key: String?
    }

    static let kind = "care-conversation"
    static let waitingKey = "waiting"
    /// A weekend and a working day.
    static let overdueMs = Duration.days(3).signedMs

    let id: String
    /// The ledger id of the Patient.
    let patient: Identifier
    /// The patient or guardian who began it, or to whom staff wrote.
    let author: Identifier
    let isByGuardian: Bool
    /// For a refill, the ledger id of the MedicationRequest.
    var prescription: Identifier?
    /// The sensitivity classes, taken from the prescription, the messages' text and their authors'
    /// labels.
    var sensitivity: [String] = []
    var messages: [Message] = []

    /// - Parameter topic: unique among the author's conversations about this patient.
    init(about topic: String, patient: Identifier, author: Identifier, isByGuardian: Bool) {
        let digest = Digest.sha256(author.bytes + patient.bytes + topic.utf8)
        id = Hex.encode(digest.bytes.prefix(Identifier.size))
        self.patient = patient
        self.author = author
        self.isByGuardian = isByGuardian
    }

    static func path(_ id: String) -> String { "/patient-messages/\(id)" }

    var path: String { Self.path(id) }
    var isWaiting: Bool { messages.last?.person == author }
    var isUnprompted: Bool { !messages.contains { $0.person == author } }
    var lastMs: Int64 { messages.last?.atMs ?? 0 }
    /// The time of the first unanswered message, so that a reminder does not move the conversation
    /// to the end of the queue.
    var waitingSinceMs: Int64 {
        messages.reversed().prefix { $0.person == author }.last?.atMs ?? lastMs
    }

    func isOverdue(atMs nowMs: Int64) -> Bool {
        isWaiting && nowMs - waitingSinceMs >= Self.overdueMs
    }

    var filing: PatientFiling {
        PatientFiling(
            name: id, patient: patient, sources: [prescription].compactMap(\.self),
            keys: ["\(author)", "\(patient)"] + (isWaiting ? [Self.waitingKey] : []),
            sensitivity: Choice(names: Set(sensitivity)))
    }
}

/// The `about` of each of these notices is a conversation's id.
extension Notice.Kind {
    static let patientMessage = Notice.Kind(
        "patient-message", isAwaited: true,
        headline: "A patient's message or refill request waits for an answer"
    ) { "a patient waits for an answer in the console: \(Conversation.path($0))" }

    static let messageReceived = Notice.Kind(
        "message-received", headline: "Your care team has written to you"
    ) { "your care team has written; see the console: \(Conversation.path($0))" }
    static let messageAnswered = Notice.Kind(
        "message-answered", headline: "Your care team has answered"
    ) { "your care team has answered; see the console: \(Conversation.path($0))" }
}
