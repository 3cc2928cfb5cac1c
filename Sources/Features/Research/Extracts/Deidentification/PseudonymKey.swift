import CairnKit

/// One member's secret for one study, from which pseudonyms and date shifts follow by HMAC-SHA256.
struct PseudonymKey: Sendable {
    static let shiftDaysMax: UInt64 = 365

    private let key: SymmetricKey

    init(_ secret: some Sequence<UInt8>) { key = SymmetricKey(data: Array(secret)) }

    /// The id under which a resource appears: 32 hexadecimal digits.
    func pseudonym(type: String, id: String) -> String {
        Hex.encode(Array(code("id \(type)/\(id)").prefix(16)))
    }

    /// How many days a patient's dates move back: 1 to 365.
    func shiftDays(patient id: String) -> Int64 {
        let number = code("shift \(id)").prefix(8).reduce(0) { $0 << 8 | UInt64($1) }
        return Int64(1 + number % Self.shiftDaysMax)
    }

    /// Sorts patients in an order that says nothing about them.
    func rank(_ subject: Identifier) -> UInt64 {
        code("rank \(subject)").prefix(8).reduce(0) { $0 << 8 | UInt64($1) }
    }

    private func code(_ text: String) -> [UInt8] {
        Array(HMAC<SHA256>.authenticationCode(for: Array(text.utf8), using: key))
    }
}
