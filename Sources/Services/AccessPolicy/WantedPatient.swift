import LedgerCore

extension WireWantedPatient {
    /// The identifier as typed, then without spaces and in either case, as records may have it.
    /// Empty if it is blank.
    package var values: [String] {
        let plain = value.filter { !$0.isWhitespace }
        guard !plain.isEmpty else { return [] }
        var known: Set<String> = []
        return [value, plain, plain.uppercased(), plain.lowercased()].filter {
            known.insert($0).inserted
        }
    }

    /// The local FHIR id, if the patient is given as in a URL: `Patient/41`.
    package var patientID: String? {
        let type = "Patient/"
        guard system.isEmpty, let named = values.first(where: { $0.hasPrefix(type) }) else {
            return nil
        }
        return String(named.dropFirst(type.count))
    }
}
