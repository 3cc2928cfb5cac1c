package import LedgerCore

/// What is printed on a pack.
package struct PackCode: Hashable, Sendable, CustomStringConvertible {
    /// 14 digits.
    package let gtin: String
    package internal(set) var serial: String
    package internal(set) var lot: String?
    package let expiry: ExpiryDate?

    /// Checks the parts.
    package init(gtin: String, serial: String, lot: String? = nil, expiry: ExpiryDate? = nil)
        throws(PackCodeError)
    {
        self.gtin = try GS1.gtin(gtin)
        self.serial = try GS1.text(serial, "serial number")
        if let lot { self.lot = try GS1.text(lot, "lot number") }
        self.expiry = expiry
    }

    /// Reads an element string, its bracketed form, a Digital Link or an SGTIN's URN.
    package init(_ text: String) throws(PackCodeError) { try self.init(Scan(text).elements()) }

    init(_ elements: Scan.Elements) throws(PackCodeError) {
        guard let gtin = elements["01"] else { throw PackCodeError("the code has no GTIN (01)") }
        guard let serial = elements["21"] else {
            throw PackCodeError("the code has no serial number (21); scan the DataMatrix")
        }
        let expiry = elements["17"].map { ExpiryDate($0) }
        if case .some(nil) = expiry { throw PackCodeError("the expiry (17) is not a date YYMMDD") }
        try self.init(gtin: gtin, serial: serial, lot: elements["10"], expiry: expiry ?? nil)
    }

    /// Its name on the ledger.
    package var token: Identifier { PackToken.pack(gtin, serial) }

    /// The canonical Digital Link of GTIN and serial number, as EPCIS events name a pack.
    package var uri: String { "\(PackCode.resolver)/01/\(gtin)/21/\(GS1.escaped(serial))" }

    /// The bracketed form; a Digital Link where a bracket in a number would make that ambiguous.
    package var description: String {
        guard !(serial + (lot ?? "")).utf8.contains(UInt8(ascii: "(")) else {
            let attributes = [lot.map { "10=" + GS1.escaped($0) }, expiry.map { "17=" + $0.gs1 }]
            return uri + "?" + attributes.compactMap { $0 }.joined(separator: "&")
        }
        return "(01)\(gtin)(21)\(serial)" + (lot.map { "(10)\($0)" } ?? "")
            + (expiry.map { "(17)\($0.gs1)" } ?? "")
    }

    static let resolver = "https://id.gs1.org"
}

/// What a code or an EPC names.
package enum TradeUnit: Hashable, Sendable {
    case pack(PackCode)
    /// By its SSCC.
    case container(String)
    case lot(gtin: String, number: String)

    /// Reads what `PackCode` reads, the same forms of an SSCC or a lot, and an SSCC's 18 digits.
    package init(_ text: String) throws(PackCodeError) {
        if text.utf8.count == 18, GS1.isDigits(text.utf8) {
            self = .container(try GS1.sscc(text))
            return
        }
        let elements = try Scan(text).elements()
        if let sscc = elements["00"] {
            self = .container(try GS1.sscc(sscc))
        } else if elements["21"] == nil, let gtin = elements["01"], let lot = elements["10"] {
            self = .lot(gtin: try GS1.gtin(gtin), number: try GS1.text(lot, "lot number"))
        } else {
            self = .pack(try PackCode(elements))
        }
    }

    /// Its canonical Digital Link.
    package var uri: String {
        switch self {
        case .pack(let code): code.uri
        case .container(let sscc): "\(PackCode.resolver)/00/\(sscc)"
        case .lot(let gtin, let lot): "\(PackCode.resolver)/01/\(gtin)/10/\(GS1.escaped(lot))"
        }
    }
}
