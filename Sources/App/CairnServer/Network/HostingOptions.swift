import CairnKit

/// Options of `cairn serve` about fragments of other members, and whose law this one is under.
package struct HostingOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            """
            Store encrypted fragments for other members, up to SIZE for each, such as 20GiB. Needs \
            --peer-listen. (default: none)
            """, valueName: "size"))
    var hostFragments: String?

    @Option(
        help: ArgumentHelp(
            """
            At the first start: the member's jurisdiction, an ISO 3166-1 code such as DE. It is \
            recorded on the ledger.
            """, valueName: "code"))
    var jurisdiction: String?

    /// Bytes for each other member; `nil` where nothing is kept.
    ///
    /// - Throws: `CommandFailure` with status 2.
    func bytes(isReached: Bool) throws -> Int? {
        guard let text = hostFragments else { return nil }
        guard isReached else {
            throw CommandFailure.usage(
                "--host-fragments requires --peer-listen", hint: "add --peer-listen HOST:PORT")
        }
        guard let bytes = Self.bytes(text) else {
            throw CommandFailure.usage(
                "\(text) is not a valid size",
                hint: "write a number with MiB, GiB or TiB, such as 20GiB")
        }
        return bytes
    }

    /// Reads `20GiB`; `nil` where it is no size.
    static func bytes(_ text: String) -> Int? {
        let units = [("MiB", 20), ("GiB", 30), ("TiB", 40)]
        guard let (unit, shift) = units.first(where: { text.hasSuffix($0.0) }),
            let count = Int(text.dropLast(unit.count)), (1...1_000_000).contains(count)
        else { return nil }
        return count << shift
    }

    /// An ISO 3166-1 code, or nothing.
    ///
    /// - Throws: `CommandFailure` with status 2.
    func country() throws -> String {
        let code = jurisdiction ?? ""
        let isCode = code.utf8.count == 2 && code.utf8.allSatisfy { (0x41...0x5a).contains($0) }
        guard code.isEmpty || isCode else {
            throw CommandFailure.usage(
                "\(code) is not a valid jurisdiction", hint: "write an ISO 3166-1 code such as DE")
        }
        return code
    }
}
