import LedgerCore

extension WireWantedPatient {
    /// The identifier as it was typed, then as the records may have it: on a card it stands in
    /// groups, and people are careless about its case. None: nobody is named.
    package var values: [String] {
        let plain = value.filter { !$0.isWhitespace }
        guard !plain.isEmpty else { return [] }
        var known: Set<String> = []
        return [value, plain, plain.uppercased(), plain.lowercased()].filter {
            known.insert($0).inserted
        }
    }

    /// Their id here, where somebody is named as the address of their page does it: `Patient/41`.
    package var patientID: String? {
        let type = "Patient/"
        guard system.isEmpty, let named = values.first(where: { $0.hasPrefix(type) }) else {
            return nil
        }
        return String(named.dropFirst(type.count))
    }
}
