import Testing

/// The token modifiers that need stored terminology.
@Suite struct TerminologySearchTests {
    private static func observation(_ code: String, system: String = "urn:zoo") -> String {
        #"""
        {"resourceType":"Observation","id":"\#(code)","status":"final",
        "code":{"coding":[{"system":"\#(system)","code":"\#(code)"}]}}
        """#
    }

    private static func valueSet(_ id: String, _ include: String) -> String {
        #"""
        {"resourceType":"ValueSet","id":"\#(id)","url":"urn:\#(id)","version":"1",
        "status":"active","compose":{"include":[\#(include)]}}
        """#
    }

    private static let resources =
        ["mammal", "cat", "kitten", "dodo"].map { observation($0) } + [
            observation("whale", system: "urn:sea"),
            #"""
            {"resourceType":"CodeSystem","id":"zoo","url":"urn:zoo","status":"active",
            "content":"complete","concept":[{"code":"dodo"},{"code":"mammal",
            "property":[{"code":"notSelectable","valueBoolean":true}],
            "concept":[{"code":"whale"},{"code":"cat","concept":[{"code":"kitten"}]}]}]}
            """#,
            #"""
            {"resourceType":"CodeSystem","id":"part","url":"urn:part","status":"active",
            "content":"fragment","concept":[{"code":"one"}]}
            """#,
            valueSet("all", #"{"system":"urn:zoo"}"#), valueSet("open", #"{"system":"urn:part"}"#),
            valueSet("sea", #"{"system":"urn:sea","concept":[{"code":"whale"}]}"#),
            valueSet("none", #"{"system":"urn:zoo","concept":[{"code":"yeti"}]}"#),
            valueSet("absent", #"{"system":"urn:absent"}"#),
        ]

    @Test func modifiersFollowValueSetsAndHierarchies() async throws {
        try await TestServer.with { server in
            try await server.store(Self.resources)
            try await server.expectMatches([
                "Observation?code:in=urn:all": ["mammal", "cat", "kitten", "dodo"],
                "Observation?code:in=ValueSet/sea": ["whale"],
                "Observation?code:in=urn:sea%7C1,urn:none": ["whale"],
                "Observation?code:in=urn:none": [], "Observation?code:not-in=urn:all": ["whale"],
                "Observation?code:below=urn:zoo%7Cmammal": ["mammal", "cat", "kitten"],
                "Observation?code:above=urn:zoo%7Ccat": ["mammal", "cat"],
            ])
            try await server.expectRefusals([
                ("Observation?code:in=urn:unknown", 400, "ValueSet"),
                ("Observation?code:in=ValueSet/unknown", 400, "ValueSet"),
                ("Observation?code:not-in=urn:absent", 400, "CodeSystem urn:absent"),
                ("Observation?code:in=urn:open", 400, "only in part"),
                ("Observation?code:below=urn:sea%7Cwhale", 400, "CodeSystem"),
            ])
        }
    }
}
