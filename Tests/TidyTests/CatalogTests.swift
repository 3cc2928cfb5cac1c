import Foundation
import Testing

@Suite("The catalogues of translations")
struct CatalogTests {
    /// What `Scripts/translations.py --check` reports; `nil` if it succeeds.
    private func problems(in root: URL) throws -> String? {
        let process = Process()
        let output = Pipe()
        process.executableURL = Repository.root.appending(path: "Scripts/translations.py")
        process.arguments = ["--check", "--root", root.path]
        process.standardOutput = output
        process.standardError = output
        try process.run()
        let bytes = try output.fileHandleForReading.readToEnd() ?? Data()
        process.waitUntilExit()
        return process.terminationStatus == 0 ? nil : String(decoding: bytes, as: UTF8.self)
    }

    @Test func areCurrentAndComplete() throws {
        #expect(try problems(in: Repository.root) == nil)
    }

    @Test func areAllBuiltIn() {
        let folder = "Sources/System/CCatalogs/"
        let source = Repository.text(folder + "catalogs.c")
        let files = Repository.paths.filter { $0.hasPrefix(folder) && $0.hasSuffix(".po") }
        #expect(!files.isEmpty)
        #expect(files.filter { !source.contains($0.dropFirst(folder.count)) } == [])
    }

    @Test func faultsAreReported() throws {
        let root = URL.temporaryDirectory.appending(path: UUID().uuidString)
        let domain = root.appending(path: "Sources/System/CCatalogs/po/test")
        try FileManager.default.createDirectory(at: domain, withIntermediateDirectories: true)
        defer { try? FileManager.default.removeItem(at: root) }
        let po = [("Take {0}", "خذ"), ("<a>Go</a>", "اذهب"), ("New", ""), ("{0}/{1}", "{0}/{1}")]
        for (name, text) in [
            "POTFILES": "Sources/", "LINGUAS": "ar", "Page.swift": #"localized("a" + b)"#,
            "ar.po": po.map { "msgid \"\($0)\"\nmsgstr \"\($1)\"\n\n" }.joined(),
        ] {
            try Data(text.utf8).write(to: domain.appending(path: name))
        }
        let report = try #require(try problems(in: root))
        for fault in [
            "one literal", "out of date", "placeholders differ", "links differ", "not translated",
            "swap places",
        ] {
            #expect(report.contains(fault))
        }
    }
}
