/// What a receiver answers (HL7 v2, chapter 2, "Acknowledgment messages").
package struct Acknowledgement: Sendable {
    /// What became of the message.
    package enum Outcome: Sendable {
        /// It is durable and processed.
        case accepted
        /// It is durable, but was not processed.
        case held
        /// It is not stored, and sending it again will not help.
        case rejected
        /// It is not stored, and should be sent again.
        case failed
    }

    private let outcome: Outcome
    private let notes: [String]

    /// More notes would not fit into the single read with which simple clients take an
    /// acknowledgement.
    private static let notesMax = 8

    /// - Parameter notes: why it was not accepted, or else warnings.
    package init(_ outcome: Outcome, _ notes: [String] = []) {
        self.outcome = outcome
        self.notes = Array(notes.prefix(Self.notesMax))
    }

    /// The ACK messages that a header asks for: one in original mode, and in enhanced mode an
    /// accept and an application acknowledgement as MSH-15 and MSH-16 say.
    ///
    /// - Parameters:
    ///   - header: `nil` if not even MSH could be read.
    ///   - controlID: unique, and at most 19 characters.
    package func messages(answering header: Segment?, controlID: String, nowMs: Int64) -> [[UInt8]]
    {
        let header = header ?? Segment(name: "MSH", fields: [], encoding: Encoding())
        guard header[9].first != "ACK" else { return [] }
        let onAccept = header[15].first
        let onApplication = header[16].first
        let isDurable = outcome == .accepted || outcome == .held
        let application = outcome == .accepted ? "AA" : outcome == .held ? "AE" : "AR"
        var codes = [String]()
        if !["AL", "NE", "ER", "SU"].contains(where: [onAccept, onApplication].contains) {
            codes = [application]
        }
        if Self.asks(onAccept, isSuccess: isDurable) {
            codes.append(isDurable ? "CA" : outcome == .rejected ? "CR" : "CE")
        }
        if isDurable || codes.isEmpty, Self.asks(onApplication, isSuccess: outcome == .accepted) {
            codes.append(application)
        }
        return codes.enumerated().map {
            message($1, header, controlID: controlID + String($0), nowMs: nowMs)
        }
    }

    private static func asks(_ condition: String, isSuccess: Bool) -> Bool {
        condition == "AL" || condition == (isSuccess ? "SU" : "ER")
    }

    private func message(_ code: String, _ header: Segment, controlID: String, nowMs: Int64)
        -> [UInt8]
    {
        let encoding = header.encoding
        let bar = String(Unicode.Scalar(encoding.field))
        let hat = String(Unicode.Scalar(encoding.component))
        func sent(_ field: Int, or fallback: String) -> String {
            header.raw(field).isEmpty ? fallback : header.raw(field)
        }
        let version = header[12].first
        let isOld = version.hasPrefix("2.") && version < "2.5"
        let type = ["ACK", encoding.escaped(header[9][2].text)] + (isOld ? [] : ["ACK"])
        var lines = [
            [
                "MSH", sent(2, or: "^~\\&"), header.raw(5), header.raw(6), header.raw(3),
                header.raw(4), HL7Time.text(ms: nowMs), "", type.joined(separator: hat), controlID,
                sent(11, or: "P"), sent(12, or: "2.5.1"),
            ] + (header[18].isEmpty ? [] : ["", "", "", "", "", header.raw(18)]),
            ["MSA", code, header.raw(10)] + notes.prefix(1).map(encoding.escaped),
        ]
        let severity = code == "AA" || code == "CA" ? "W" : "E"
        let condition =
            severity == "W" ? ["0", "Message accepted"] : ["207", "Application internal error"]
        for note in isOld ? [] : notes {
            let coded = (condition + ["HL70357"]).joined(separator: hat)
            lines.append(["ERR", "", "", coded, severity, "", "", "", encoding.escaped(note)])
        }
        return encoding.charset.encoded(lines.map { $0.joined(separator: bar) + "\r" }.joined())
    }
}
