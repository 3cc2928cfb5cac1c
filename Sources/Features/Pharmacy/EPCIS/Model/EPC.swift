import CairnKit

/// An identifier in an event, whether it was written as an EPC URN or as a GS1 Digital Link.
package enum EPC: Hashable, Sendable {
    /// One item. GTINs have 14 digits.
    case sgtin(gtin: String, serial: String)
    /// A batch of a product.
    case lot(gtin: String, lot: String)
    /// Any item of a product.
    case product(gtin: String)
    /// A logistic unit, by its 18 digits.
    case sscc(String)
    /// Anything else, as it was written.
    case other(String)

    /// Reads a URN, or a Digital Link of any host. A link with a wrong check digit is `other`.
    package init(_ uri: String) {
        guard let key = GS1Key(uri) else {
            self = .other(uri)
            return
        }
        let digits = String(decoding: key.digits.suffix(1) + key.digits.dropLast(), as: UTF8.self)
        let number = digits + String(EPC.checkDigit(of: digits))
        let suffix = String(decoding: key.suffix, as: UTF8.self)
        switch key.scheme {
        case .sgtin:
            self = suffix == "*" ? .product(gtin: number) : .sgtin(gtin: number, serial: suffix)
        case .lgtin: self = .lot(gtin: number, lot: suffix)
        case .sscc: self = .sscc(number)
        default: self = .other(uri)
        }
    }

    /// The canonical Digital Link, which unlike a URN needs no length of the company prefix.
    package var uri: String {
        let base = "https://id.gs1.org"
        return switch self {
        case .sgtin(let gtin, let serial): "\(base)/01/\(gtin)/21/\(URIText.escaped(serial))"
        case .lot(let gtin, let lot): "\(base)/01/\(gtin)/10/\(URIText.escaped(lot))"
        case .product(let gtin): "\(base)/01/\(gtin)"
        case .sscc(let number): "\(base)/00/\(number)"
        case .other(let uri): uri
        }
    }

    /// The GS1 modulo-10 check digit that follows these digits.
    package static func checkDigit(of digits: String) -> Character {
        Character(Unicode.Scalar(GS1Key.checkDigit(Array(digits.utf8))))
    }
}

/// Syntax of URIs (RFC 3986).
enum URIText {
    static func isDigit(_ byte: UInt8) -> Bool { (0x30...0x39).contains(byte) }
    static func isLetter(_ byte: UInt8) -> Bool { (0x61...0x7a).contains(byte | 0x20) }
    static func isHex(_ byte: UInt8) -> Bool {
        isDigit(byte) || (0x61...0x66).contains(byte | 0x20)
    }

    /// Whether it has a scheme, and only characters that a URI may have.
    static func isValid(_ text: ArraySlice<UInt8>) -> Bool {
        guard let colon = text.firstIndex(of: UInt8(ascii: ":")), text.first.map(isLetter) == true,
            text[..<colon].allSatisfy({ isLetter($0) || isDigit($0) || "+-.".utf8.contains($0) })
        else { return false }
        var hexDue = 0
        for byte in text[colon...] {
            if hexDue > 0 {
                guard isHex(byte) else { return false }
                hexDue -= 1
                continue
            }
            switch byte {
            case UInt8(ascii: "%"): hexDue = 2
            case 0x21, 0x23...0x3b, 0x3d, 0x3f...0x5b, 0x5d, 0x5f, 0x61...0x7a, 0x7e: continue
            default: return false
            }
        }
        return hexDue == 0
    }

    /// Percent-encodes all but unreserved characters.
    static func escaped(_ text: String) -> String {
        var result = ""
        for byte in text.utf8 {
            if isLetter(byte) || isDigit(byte) || "-._~".utf8.contains(byte) {
                result.unicodeScalars.append(Unicode.Scalar(byte))
            } else {
                result += (byte < 16 ? "%0" : "%") + String(byte, radix: 16, uppercase: true)
            }
        }
        return result
    }

    /// Undoes percent-encoding; a text with a malformed escape stays as it is.
    static func unescaped(_ text: String) -> String {
        guard text.utf8.contains(UInt8(ascii: "%")) else { return text }
        return (try? QueryString.decode(text.replacing("+", with: "%2B")[...].utf8)) ?? text
    }
}
