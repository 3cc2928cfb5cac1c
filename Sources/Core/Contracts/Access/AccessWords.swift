/// A code from a closed value set.
package protocol AccessWord: RawRepresentable<String>, CaseIterable, Hashable, Sendable {
    /// The code's bit in a `Choice`, which must never change.
    var bit: UInt32 { get }
}

/// What somebody wants to do with a record.
package enum AccessOperation: String, AccessWord {
    case read, write
    /// Taking content out: proofs with content, disclosures and released files.
    case export

    package var bit: UInt32 {
        switch self {
        case .read: 1
        case .write: 2
        case .export: 4
        }
    }
}

/// What for: codes of HL7's PurposeOfUse, in lower case.
package enum PurposeOfUse: String, AccessWord {
    case treat, etreat, hpaymt, hoperat, hresch, pubhlth, patrqt

    package var bit: UInt32 {
        switch self {
        case .treat: 1
        case .etreat: 2
        case .hpaymt: 4
        case .hoperat: 8
        case .hresch: 16
        case .pubhlth: 32
        case .patrqt: 64
        }
    }
}

/// Kinds of data that fewer people see: codes of HL7's ActCode (DS4P), in lower case.
package enum Sensitivity: String, AccessWord {
    case hiv, psy
    /// Drugs, or alcohol and drugs without saying which.
    case sud
    /// Alcohol and opioid use; `sud` includes both.
    case ethud, opioidud
    case sex, gdis, sdv
    /// Marked as restricted by the author, without a reason.
    case restricted = "r"

    package var bit: UInt32 {
        switch self {
        case .hiv: 1
        case .psy: 2
        case .sud: 4
        case .sex: 8
        case .gdis: 16
        case .sdv: 32
        case .restricted: 64
        case .ethud: 128
        case .opioidud: 256
        }
    }
}

/// A set of codes, stored as a bit mask.
package struct Choice<Word: AccessWord>: Hashable, Sendable {
    package var bits: UInt32

    package init(bits: UInt32) { self.bits = bits }

    package init(_ words: [Word]) { bits = words.reduce(0) { $0 | $1.bit } }

    /// From the wire: sorted, each once, all of the list; else `nil`.
    package init?(codes: [String]) {
        let words = codes.compactMap { Word(rawValue: $0) }
        guard words.count == codes.count, zip(codes, codes.dropFirst()).allSatisfy({ $0 < $1 })
        else { return nil }
        self.init(words)
    }

    package static var none: Choice { Choice(bits: 0) }
    package static var all: Choice { Choice(Array(Word.allCases)) }

    /// The codes, sorted as on the wire.
    package var codes: [String] { Word.allCases.filter(contains).map(\.rawValue).sorted() }
    package var isEmpty: Bool { bits == 0 }

    /// Whether the word is among them.
    package func contains(_ word: Word) -> Bool { bits & word.bit != 0 }
    /// Whether all of these are among `other`.
    package func isCovered(by other: Choice) -> Bool { bits & ~other.bits == 0 }
    /// Whether any of these is among `other`.
    package func meets(_ other: Choice) -> Bool { bits & other.bits != 0 }
}
