import ArgumentParser
import Contracts

/// Classes of sensitive data, as options name them.
package enum SensitivityOption {
    /// Parses a list of classes, or `none`. Empty text is refused: it may be an unset variable.
    package static func bits(_ text: String) throws -> UInt32 {
        let words = text == "none" ? [] : text.split(separator: ",").map(String.init)
        let codes = Set(words).sorted()
        guard text == "none" || !codes.isEmpty, let choice = Choice<Sensitivity>(codes: codes)
        else {
            let all = Sensitivity.allCases.map(\.rawValue).joined(separator: ", ")
            throw ValidationError("“\(text)” is not valid; expected none or a list of: \(all)")
        }
        return choice.bits
    }
}
