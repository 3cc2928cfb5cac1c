import FoundationEssentials
import LedgerCore

/// A value of type ED: a document, or one of the pieces into which senders cut a large one.
struct EncapsulatedData {
    /// ED.2 to ED.4 in capitals: type, subtype and encoding.
    let declared: [String]
    /// A later piece may be the data alone, without components.
    private let data: HL7Value

    /// The components that describe the data are shorter than this together.
    static let descriptionBytesMax = 128
    /// Characters of Base64 or Hex that are compared to tell the start of a file.
    private static let headCharacters = 12
    /// How files start, with their names in `[codes media-type]`.
    private static let signatures: [(name: String, bytes: [UInt8])] = [
        ("PDF", Array("%PDF-".utf8)), ("JPEG", [0xFF, 0xD8, 0xFF]), ("GIF", Array("GIF8".utf8)),
        ("PNG", [0x89, 0x50, 0x4E, 0x47]), ("RTF", Array("{\\rtf".utf8)),
        ("TIFF", [0x49, 0x49, 0x2A, 0]), ("TIFF", [0x4D, 0x4D, 0, 0x2A]),
        ("XML", Array("<?xml".utf8)), ("HTML", Array("<html".utf8)), ("HTML", Array("<HTML".utf8)),
        ("HTML", Array("<!DOCTYPE".utf8)), ("HTML", Array("<!doctype".utf8)),
    ]

    init(_ value: HL7Value) {
        let isBare = !value.bytes.contains(value.encoding.component)
        declared = (2...4).map {
            isBare ? "" : value[$0].text.prefix(Self.descriptionBytesMax).uppercased()
        }
        data = isBare ? value : value[5]
    }

    var encoding: String { declared[2] }
    private var head: [UInt8] { Array(data.bytes.prefix(Self.headCharacters)) }
    /// The format that the first bytes show.
    var signature: String? { Self.signature(head, encoding) }

    /// Whether a value is the next piece of the document that starts with this one. HL7 has no
    /// mark for that: it is one unless it declares another type, or starts like a file.
    func isContinued(by next: Self, after last: Self) -> Bool {
        guard encoding == "BASE64" || encoding == "HEX", !data.isEmpty, !next.data.isEmpty,
            zip(declared, next.declared).allSatisfy({ $1.isEmpty || $0 == $1 })
        else { return false }
        // Between pieces of equal length, a file signature belongs to a file embedded in the
        // document.
        return next.head != head
            && (Self.signature(next.head, encoding) == nil
                || next.data.bytes.count == last.data.bytes.count)
    }

    /// The bytes of a document's pieces; `nil` if they are not encoded as the first says.
    static func decoded(_ pieces: [Self]) -> Data? {
        guard let encoding = pieces.first?.encoding else { return nil }
        guard encoding != "A" else { return Data(pieces[0].data.text.utf8) }
        var whole = Data()
        var run = [UInt8]()
        for (index, piece) in pieces.enumerated() {
            run += piece.data.text.utf8.filter { $0 > 0x20 }
            // Some senders cut the encoded text, and others encode and pad each piece.
            guard run.last == UInt8(ascii: "=") && run.count % 4 == 0 || index == pieces.count - 1
            else { continue }
            guard let bytes = decoded(run, encoding) else { return nil }
            whole += bytes
            run = []
        }
        return whole
    }

    private static func signature(_ head: [UInt8], _ encoding: String) -> String? {
        let start = decoded(head, encoding) ?? Data()
        return signatures.first { start.starts(with: $0.bytes) }?.name
    }

    private static func decoded(_ text: [UInt8], _ encoding: String) -> Data? {
        guard encoding == "HEX" else {
            return encoding == "BASE64" ? Data(base64Encoded: Data(text)) : nil
        }
        return Hex.decode(String(decoding: text, as: UTF8.self).lowercased()).map { Data($0) }
    }
}

extension Conversions {
    /// The documents in an OBX of type ED, or the text of any other, as Attachments.
    func attachments(_ group: ObservationGroup) throws(HL7Error) -> [FHIRValue] {
        func attachment(_ data: Data, _ type: String) -> FHIRValue {
            FHIRValue(texts: [
                "contentType": type, "data": data.base64EncodedString(),
                "title": group.segment[3][2].text,
            ])
        }
        let plain = "text/plain; charset=utf-8"
        guard group.type == "ED" else {
            let text = group.text
            return text.allSatisfy(\.isWhitespace) ? [] : [attachment(Data(text.utf8), plain)]
        }
        var attachments = [FHIRValue]()
        for pieces in try documents(in: group) {
            guard let data = EncapsulatedData.decoded(pieces) else {
                throw HL7Error("OBX-5.5 is not valid Base64, Hex or A, as OBX-5.4 must name it")
            }
            let first = pieces[0]
            let names = [1, 0].map { String(first.declared[$0].split(separator: "/").last ?? "") }
            let type = (names + [first.signature ?? ""]).lazy
                .compactMap { tables.target($0, in: "media-type") }.first?.code
            let unknown = first.encoding == "A" ? plain : "application/octet-stream"
            attachments.append(attachment(data, type ?? unknown))
        }
        return attachments
    }

    /// The pieces of each document.
    private func documents(in group: ObservationGroup) throws(HL7Error) -> [[EncapsulatedData]] {
        var documents = [[EncapsulatedData]]()
        for value in group.lines.flatMap({ $0.repetitions(5) }) {
            let piece = EncapsulatedData(value)
            if let first = documents.last?.first, let last = documents.last?.last,
                first.isContinued(by: piece, after: last)
            {
                documents[documents.count - 1].append(piece)
            } else if !value[5].isEmpty {
                documents.append([piece])
            } else if value.bytes.count > EncapsulatedData.descriptionBytesMax {
                throw HL7Error("OBX-5 has its data outside of OBX-5.5")
            }
        }
        return documents
    }
}
