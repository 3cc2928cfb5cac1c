/// Splits an SMTP server's output into replies (RFC 5321 section 4.2).
struct MailAnswers {
    private var bytes: [UInt8] = []

    /// Largest reply; an EHLO reply takes a few hundred bytes.
    private static let bytesMax = 16 * 1024

    /// Whether no bytes follow the last reply.
    var isEmpty: Bool { bytes.isEmpty }

    mutating func add(_ piece: some Sequence<UInt8>) { bytes += piece }

    /// The lines of the next reply; `nil` if it is incomplete.
    ///
    /// - Parameter code: the expected prefix of the reply code.
    /// - Throws: `MailServer.Refusal` on another code, or if the reply is too long.
    mutating func next(_ code: String) throws -> [String]? {
        var lines = [String]()
        var start = 0
        while let end = bytes[start...].firstIndex(of: 0x0a) {
            let line = String(
                decoding: bytes[start..<end].filter { $0 != 0x0d }, as: UTF8.self)
            lines.append(line)
            start = end + 1
            // A hyphen after the code marks a continuation line.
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
