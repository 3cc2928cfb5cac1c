import CairnKit

/// The configuration file as people type it: JSON with comments and trailing commas.
enum ConfigText {
    /// Strict JSON with the same line numbers.
    ///
    /// - Throws: a usage failure that names the line of a syntax error or a repeated key.
    static func json(_ bytes: [UInt8], path: String, hint: String) throws -> [UInt8] {
        // `JSONDecoder` reads UTF-16 too.
        guard !bytes.contains(0),
            let text = String(validating: ByteOrderMark.dropped(bytes), as: UTF8.self)
        else { return bytes }
        let comments = #/"(?:[^"\\]|\\.)*"|(?://|\x23).*|/\*[\s\S]*?\*//#
        let commas = #/"(?:[^"\\]|\\.)*"|,(?=\s*[}\]])/#
        let plain = [comments, commas].reduce(text) { text, pattern in
            text.replacing(pattern) { match -> [Character] in
                match.output.map { match.output.first == "\"" || $0.isNewline ? $0 : " " }
            }
        }
        let json = Array(plain.utf8)
        do { _ = try JSONDocument(input: json) } catch {
            guard error.reason == .duplicateKey else {
                throw CommandFailure.usage("\(path): \(error)", hint: hint)
            }
            let key =
                json.dropFirst(error.position).split(separator: UInt8(ascii: "\"")).first ?? []
            let line = json.prefix(error.position).count { $0 == UInt8(ascii: "\n") } + 1
            throw CommandFailure.usage(
                "\(path), line \(line): \(String(decoding: key, as: UTF8.self)) is given twice",
                hint: "remove one of them")
        }
        return json
    }
}
