import Testing

@Suite("The code keeps the rules of the house")
struct CodeRuleTests {
    @Test func filesAreShort() {
        let exceptions = Exceptions.longFiles
        let found = SizeRules.longFiles(Repository.written)
        let new = found.filter { $0.line > exceptions[$0.path] ?? 0 }
        expectNone(new)
        let needed = Set(found.map(\.path))
        let stale = exceptions.keys.filter { !needed.contains($0) }.sorted()
        #expect(stale.isEmpty, "take these out of Exceptions.longFiles: \(stale)")
    }

    /// Large targets compile slowly and one after another.
    @Test func targetsAreSmall() {
        let targets = Dictionary(grouping: Repository.sources) { file in
            let isParser =
                file.path.hasPrefix("Sources/Features/") && file.path.contains("/Parser/")
            return file.target + (isParser ? "Parser" : "")
        }
        for (target, files) in targets {
            let lines = files.map(\.lines.count).reduce(0, +)
            #expect(lines <= (target == "cairn" ? 1_500 : 12_500), "\(target) has \(lines) lines")
        }
    }

    @Test func oldFormatsAreReadInUpgradeFolders() {
        let found = Repository.sources.filter { file in
            !file.path.contains("/Upgrade/") && !file.path.contains("/Contract")
                && !file.isGenerated
                && (3...7).contains { file.mentions(" 0.\($0).0") }
        }
        #expect(found.count == Exceptions.filesNamingOldReleases, "\(found.map(\.path))")
    }

    /// `RecordStatus`, `Death` and `PatientHistory` say what a record means. Only the translators
    /// of other formats read these elements themselves.
    @Test func featuresDoNotInterpretRecordsThemselves() {
        let exempt = [
            "Sources/Core/", "Sources/App/", "/HL7v2/", "/ClinicalDocuments/", "/Spreadsheets/",
            "/Deidentification/",
        ]
        let tokens = [
            "entered-in-error", #"deceasedBoolean"]"#, #"deceasedDateTime"]"#, #"doNotPerform"]"#,
        ]
        let found = Repository.sources.filter { file in
            !file.isGenerated && !exempt.contains { file.path.contains($0) }
                && tokens.contains(where: file.mentions)
        }
        #expect(found.map(\.path) == [])
    }

    /// Unlike `open` and `read`, these take no `SystemAccess`.
    @Test func featuresSearchOnlyThroughAReader() {
        let found = Repository.sources.filter { file in
            !file.path.hasPrefix("Sources/Services/")
                && ["records.search(", "records.history("].contains(where: file.mentions)
        }
        #expect(found.map(\.path) == [])
    }

    @Test func functionsFitAScreen() {
        let found = Repository.written.flatMap(SizeRules.longFunctions)
        expectNone(found)
    }

    @Test func linesAreAtMostAHundredCharacters() {
        let found = Repository.written.flatMap(SizeRules.longLines)
        expectNone(found)
    }

    @Test func bannedConstructsAppearOnlyWhereAllowed() {
        var used: Set<String> = []
        var found: [Finding] = []
        for construct in BannedConstruct.all {
            for file in Repository.sources {
                let places = construct.findings(in: file)
                if places.isEmpty { continue }
                if Exceptions.constructs.contains(where: {
                    $0.token == construct.token && $0.path == file.path
                }) {
                    used.insert("\(construct.token) \(file.path)")
                } else {
                    found += places
                }
            }
        }
        expectNone(found)
        let stale = Exceptions.constructs.map { "\($0.token) \($0.path)" }
            .filter { !used.contains($0) }
        #expect(stale.isEmpty, "take these out of Exceptions.constructs: \(stale)")
        #expect(Exceptions.constructs.allSatisfy { $0.why.count > 20 })
    }

    @Test func nothingIsMarkedUnfinished() {
        let found = Repository.sources.flatMap(UnfinishedMarks.findings)
        expectNone(found)
    }

    @Test func hashedOrderNeverComesFromADictionary() {
        let found = Repository.sources.flatMap(UnsortedIteration.findings)
            .filter { !Exceptions.unsorted.contains("\($0.path) \($0.what)") }
        expectNone(found)
    }

    @Test func eachAssignmentHasItsOwnLine() {
        expectNone(Repository.written.flatMap(TupleAssignments.findings))
    }

    @Test func noLockHoldsABareFunction() {
        let aliases = Set(Repository.written.flatMap { GuardedFunctions.aliases(in: $0) })
        expectNone(
            Repository.written.flatMap { GuardedFunctions.findings(in: $0, aliases: aliases) })
    }

    @Test func importsPointDownwards() {
        let found = Repository.sources.flatMap(Imports.findings)
        expectNone(found)
    }

    @Test func declarationsForOthersAreDocumented() {
        var counts: [String: Int] = [:]
        var found: [Finding] = []
        let requirements = Set(Repository.sources.flatMap(DocComments.requirements))
        for file in Repository.sources {
            let missing = DocComments.undocumented(
                in: file, requirements: requirements)
            if !missing.isEmpty { counts[file.target, default: 0] += missing.count }
            found += missing
        }
        let allowed = Exceptions.undocumented
        for target in Set(counts.keys).union(allowed.keys).sorted() {
            let count = counts[target] ?? 0
            let limit = allowed[target] ?? 0
            let places = found.filter { SourceFile(path: $0.path, text: "").target == target }
            #expect(count <= limit, "\(target) has undocumented declarations")
            if count > limit { expectNone(places) }
            #expect(count >= limit, "lower Exceptions.undocumented of \(target) to \(count)")
        }
    }

    @Test func theRulesSeeTheCode() {
        #expect(Repository.sources.count > 100)
        #expect(Repository.sources.contains { $0.path == "Sources/Core/LedgerCore/Block.swift" })
        #expect(Repository.swift.contains { $0.isGenerated })
    }
}
