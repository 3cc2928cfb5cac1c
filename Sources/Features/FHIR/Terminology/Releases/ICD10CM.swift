import CairnKit

/// Reads the ICD-10-CM tabular list.
enum ICD10CM {
    static func recognises(_ head: String) -> Bool { head.contains(/<ICD10CM\.tabular[\s>]/) }

    /// Whether it has the form of an ICD-10 or ICD-10-CM code.
    static func isCode(_ code: String) -> Bool {
        let bytes = Array(code.utf8)
        guard bytes.count == 3 || (5...8).contains(bytes.count), !Words.isDigit(bytes[0]),
            bytes[1...2].contains(where: Words.isDigit)
        else { return false }
        return bytes.enumerated().allSatisfy { at, byte in
            at == 3
                ? byte == UInt8(ascii: ".") : Words.isDigit(byte) || (0x41...0x5a).contains(byte)
        }
    }

    /// In upper case, and with the dot that billing systems leave out.
    static func dotted(_ typed: String) -> String {
        let code = typed.uppercased()
        let dotted = "\(code.prefix(3)).\(code.dropFirst(3))"
        return isCode(dotted) ? dotted : code
    }

    static func read(_ file: ReleaseFile) throws -> TermRelease {
        do {
            let root = try XMLTree(parsing: file.prefix(XMLLimits.sizeBytesMax + 1))
            var release = TermRelease(.icd10CM, version: root["version"].map(text))
            try add(below: root, parents: [], sevenths: [], to: &release)
            return release
        } catch let error as XMLError {
            throw file.failure("\(error)")
        } catch let error as RowError {
            throw file.failure(error.message)
        }
    }

    private static func text(_ element: XMLTree) -> String {
        element.text.utf8.split { $0 <= 0x20 }.map { String(Substring($0)) }.joined(separator: " ")
    }

    /// - Parameter sevenths: the nearest definition of seventh characters.
    private static func add(
        below element: XMLTree, parents: [String], sevenths: [(String, String)],
        to release: inout TermRelease
    ) throws {
        for child in element.children {
            if child.name == "chapter" || child.name == "section" {
                try add(below: child, parents: [], sevenths: [], to: &release)
            }
            guard child.name == "diag" else { continue }
            guard let code = child["name"].map(text), isCode(code),
                let title = child["desc"].map(text), !title.isEmpty
            else { throw RowError("line \(child.line): a diag needs a valid name and a desc") }
            let synonyms = (child.all("inclusionTerm") + child.all("includes"))
                .flatMap { $0.all("note") }.map(text)
            release.add(
                TermEntry(
                    code: code, kinds: [.diagnosis], parents: parents, names: [title] + synonyms))
            let own = child["sevenChrDef"]?.all("extension").map {
                ($0.attributes["char"] ?? "", text($0))
            }
            guard child["diag"] == nil else {
                try add(below: child, parents: [code], sevenths: own ?? sevenths, to: &release)
                continue
            }
            for (character, meaning) in own ?? sevenths {
                guard let full = extended(code, by: character) else { continue }
                release.add(
                    TermEntry(
                        code: full, kinds: [.diagnosis], parents: [code],
                        names: ["\(title), \(meaning)"]))
            }
        }
    }

    /// Pads a code to six characters with the placeholder X, and adds the seventh.
    private static func extended(_ code: String, by character: String) -> String? {
        var stem = code.count == 3 ? code + "." : code
        guard stem.count < 8, character.count == 1 else { return nil }
        while stem.count < 7 { stem += "X" }
        // The list says this only in a note: a fatal brain injury has no later encounter.
        let isFatal = stem.hasPrefix("S06") && (stem.last == "7" || stem.last == "8")
        return isFatal && character != "A" ? nil : stem + character
    }
}
