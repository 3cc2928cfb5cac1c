import FHIR
import SpreadsheetsParser

/// A CSV register. Its numbers and dates must be valid in FHIR.
enum CSVEntry {
    static func run(_ bytes: [UInt8]) throws -> Bool {
        _ = Register.recognises(bytes)
        guard let register = try? Register(bytes, RegisterOptions()) else { return false }
        for row in register.rows {
            guard let entry = try? register.entry(row, today: "2026-06-01") else { continue }
            for result in entry.results where result.isNumber {
                guard (try? JSONDocument(parsing: Array(result.value.utf8)))?.root.numberText != nil
                else { throw BrokenPromise("\(result.value) is no JSON number") }
            }
            for date in [entry.date, entry.patient[.birthDate]].compactMap({ $0 })
            where FHIRTime.range(date) == nil {
                throw BrokenPromise("\(date) is no FHIR date")
            }
        }
        return true
    }
}
