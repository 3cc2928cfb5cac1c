import Testing

@Suite("Files that are built into the program")
struct EmbeddedFileTests {
    /// SwiftPM excludes these folders, so it would not warn of a file that was left out.
    @Test func eachIsNamedByACTarget() {
        let sources = Repository.paths.filter { $0.hasPrefix("Sources/") }
        let embedded = sources.filter { $0.hasSuffix(".c") }.flatMap { path in
            Repository.text(path).split(separator: "\n").filter { $0.hasPrefix("#embed") }
                .map { $0.split(separator: "\"")[1].replacing("../../", with: "Sources/") }
        }
        let files = sources.filter {
            $0.contains("/Embedded/") || $0.contains("/ConsoleAssets/Assets/")
        }
        .filter { !$0.hasSuffix(".sha256") && !$0.hasSuffix("/NOTICE") }
        #expect(!files.isEmpty)
        #expect(files.filter { !embedded.contains($0[...]) } == [])
    }
}
