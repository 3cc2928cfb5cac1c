/// The status of a row's results. A result passes through them in this order.
package enum ResultStatus: String, CaseIterable, Comparable, Sendable {
    case preliminary, final, corrected, cancelled
    case enteredInError = "entered-in-error"

    /// Folded spellings, with the letters of HL7's table 0085.
    private var words: String {
        switch self {
        case .preliminary:
            "preliminary prelim p provisional partial pending unverified vorläufig "
                + "preliminaryresult interim"
        case .final:
            "final f complete completed done verified validated released resulted ok endgültig "
                + "finalresult finalreport finalized finalised authorised authorized authverified"
        case .corrected:
            "corrected c correction amended revised korrigiert "
                + "correctedresult editedresultfinal modified"
        case .cancelled: "cancelled canceled cancel x rejected notdone storniert"
        case .enteredInError:
            "enteredinerror w d error wrong wrongpatient deleted void voided invalid "
                + "retracted withdrawn"
        }
    }

    /// Whether a result may have this status several times, so that only the time of issue gives
    /// the order.
    package var recurs: Bool { self == .preliminary || self == .corrected }

    init?(cell: String) {
        let text = SheetText.folded(cell)[...]
        guard
            let found = Self.allCases.first(where: { $0.words.split(separator: " ").contains(text) }
            )
        else { return nil }
        self = found
    }

    /// By the order of the cases.
    package static func < (left: Self, right: Self) -> Bool {
        left != right && allCases.first { $0 == left || $0 == right } == left
    }
}

/// Columns that change the meaning of a row, and that no field reads.
enum ModifierColumn {
    private static let denials = "no n false 0 nein none normal"
    /// Folded headers, and the cells that change nothing.
    private static let kinds = [
        (
            "cancelled canceled deleted void voided invalid error enteredinerror "
                + "retracted withdrawn "
                + "rejected corrected amended preliminary negated notdone testpatient storniert "
                + "confidential confidentiality restricted comparator resultcomparator "
                + "resultoperator resultqualifier",
            denials
        ),
        ("valid verified validated final", "yes y true 1 ja x"),
    ]
    private static let statuses =
        "status resultstatus orderstatus reportstatus recordstatus specimenstatus samplestatus"

    static func denies(_ cell: String) -> Bool {
        denials.split(separator: " ").contains(SheetText.folded(cell)[...])
    }

    /// Whether a row must not be stored without this cell.
    static func matters(_ header: String, _ cell: String, hasDeath: Bool) -> Bool {
        guard !SheetText.isMissing(cell), cell != "=" else { return false }
        let name = SheetText.folded(header)
        let text = SheetText.folded(cell)
        func isNamed(_ names: String) -> Bool {
            names.split(separator: " ").contains { $0 == name || "is" + $0 == name }
        }
        func says(_ words: String) -> Bool { words.split(separator: " ").contains(text[...]) }
        if isNamed("deceased dead verstorben") { return !hasDeath && !says(denials) }
        if isNamed(statuses) {
            return text.count > 1 && ResultStatus(cell: cell) ?? .final >= .cancelled
                || says("merged duplicate") || !hasDeath && says("deceased dead")
        }
        return kinds.contains { isNamed($0.0) && !says($0.1) }
    }
}
