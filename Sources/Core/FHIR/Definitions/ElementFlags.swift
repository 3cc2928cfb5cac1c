/// Which elements of each type are part of its summary, and which are modifiers. Read from
/// summary.txt at first use.
///
/// A line is a type and its summary elements. `?` marks a modifier, which changes the meaning of
/// the elements beside it and so counts as part of the summary.
struct ElementFlags: Sendable {
    static let shared = ElementFlags()

    /// Indexed by type number.
    private(set) var summary: [GroupSet]
    private(set) var modifiers: [GroupSet]

    private init() {
        let definitions = FHIRDefinitions.shared
        summary = Array(repeating: GroupSet(), count: definitions.types.count)
        modifiers = summary
        var reader = LineReader(EmbeddedTables.summary)
        var lines: [String: [String]] = [:]
        while let words = reader.nextLine() {
            lines[reader.text(words[0])] = words.dropFirst().map(reader.text)
        }
        for (number, type) in definitions.types.enumerated() {
            for word in lines[type.name] ?? [] {
                let isModifier = word.hasPrefix("?")
                guard let name = definitions.symbols.find(String(word.drop { $0 == "?" })),
                    let group = type.groupNames.firstIndex(of: name)
                else { continue }
                summary[number].insert(UInt8(group))
                if isModifier { modifiers[number].insert(UInt8(group)) }
            }
        }
    }
}
