import ImagingParser
import Testing

/// PS3.4 section C.2.2.2.
@Suite struct MatchingTests {
    /// `nil` for a key that is refused.
    private static let cases: [(ValueRepresentation, String, String, Bool?)] = [
        (.pn, "doe^*", "Doe", true), (.pn, "Doe^?", "Doe", false), (.pn, "Doe", "Doe^Jo", false),
        (.pn, "=山田*", "Yamada^Taro=山田^太郎", true), (.pn, "A^B^^=C", "A^B=C^^=D", true),
        (.pn, "=A", "A=B", false), (.pn, "*^*", "", true),
        (.tm, "120000.0", "1200", true), (.tm, "120000.5-", "1200", false),
        (.tm, "-12", "12:59:59", true), (.tm, "22-06", "23", nil), (.tm, "1*", "12", nil),
        (.da, "19991231", "1999.12.31", true), (.da, "-20200101", "", false),
        (.da, "20200102-20200101", "20200101", nil),
        (.dt, "20240301190000-0500", "20240302010000+0100", true),
        (.dt, "2024030119-0500-2024030120-0500", "20240301193000+0100", false),
        (.dt, "2023-2024", "20241231", true), (.dt, "20240101-", "2024", true),
        (.dt, "20*", "", nil),
        (.is, "007", "7", true), (.is, "1*", "1", nil), (.fd, "1", "1.0", true),
        (.sh, #"A\B"#, "B", true), (.lo, #""""#, "", true), (.lo, #""""#, "A", false),
    ]

    @Test func aKeyMatchesOrIsRefused() {
        for (type, key, value, expected) in Self.cases {
            let keys = try? AttributeMatch.joining(
                [AttributeMatch(.rows, type, key, isFuzzy: false)], always: false)
            #expect(keys?[0].matches([value]) == expected, "\(key) on \(value)")
        }
    }
}
