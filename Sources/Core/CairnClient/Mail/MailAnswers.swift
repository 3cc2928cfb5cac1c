/// What a mail server says, taken apart into answers (RFC 5321 section 4.2).
struct MailAnswers {
    private var bytes: [UInt8] = []

    /// Of one answer; servers list what they can do in some hundred bytes.
    private static let bytesMax = 16 * 1024

    /// Whether nothing came behind the last answer.
    var isEmpty: Bool { bytes.isEmpty }

    mutating func add(_ piece: some Sequence<UInt8>) { bytes += piece }

    /// The lines of the next answer; `nil` where more of it has to come.
    ///
    /// - Parameter code: with which it has to begin.
    /// - Throws: `MailServer.Refusal` where it begins with another, or does not end.
    mutating func next(_ code: String) throws -> [String]? {
        var lines = [String]()
        var start = 0
        while let end = bytes[start...].firstIndex(of: 0x0a) {
            let line = String(
                decoding: bytes[start..<end].filter { $0 != 0x0d }, as: UTF8.self)
            lines.append(line)
            start = end + 1
            // The last line has a blank behind its code.
            guard line.dropFirst(3).first != "-" else { continue }
            guard line.hasPrefix(code) else {
                throw MailServer.Refusal(
                    description: "the mail server replied with code \(line.prefix(3))")
            }
            bytes.removeFirst(start)
            return lines
        }
        guard bytes.count <= MailAnswers.bytesMax else {
            throw MailServer.Refusal(description: "the mail server's reply is too long")
        }
        return nil
    }
}
