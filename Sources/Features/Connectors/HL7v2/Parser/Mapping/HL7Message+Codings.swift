extension HL7Message {
    /// The codes of all fields that have the shape of a CWE, with their systems' URIs.
    package func codings(_ tables: MappingTables) -> [(system: String, code: String)] {
        let conversions = Conversions(tables: tables) { _ in 0 }
        var all: [(system: String, code: String)] = []
        for segment in segments.dropFirst() {
            for field in segment.fields.indices.dropFirst() {
                let method =
                    field == 3 && ["DG1", "PR1"].contains(segment.name) ? segment[2].first : ""
                for value in segment.repetitions(field) {
                    for (code, name) in [(1, value[3].text), (4, value[6].text), (1, method)] {
                        guard let system = conversions.system(name) else { continue }
                        all.append((system, value[code].text))
                    }
                }
            }
        }
        return all
    }
}
