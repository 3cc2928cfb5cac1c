/// The fuzzers' own package, which only a long run builds: whether its manifest gives to each
/// target what the sources of that target use.
struct FuzzPackage {
    static let manifest = "Tests/Fuzzing/Package.swift"

    /// What comes with the compiler, here or on other systems.
    private static let toolchain: Set<String> = [
        "Darwin", "Foundation", "FoundationEssentials", "Glibc", "Musl", "Synchronization",
    ]

    struct Target: Equatable {
        let name: String
        let modules: Set<String>
        /// Where its sources lie, from the root.
        let folder: String

        func holds(_ file: SourceFile) -> Bool { file.path.hasPrefix(folder + "/") }
    }

    let targets: [Target]

    /// Reads a manifest.
    init(_ manifest: String) {
        let text = manifest.filter { !$0.isWhitespace }.replacing("dependencies:", with: "")
        var products: [Substring: String] = [:]
        let product = #/let(\w+):Target\.Dependency=\.product\(name:"(\w+)"/#
        for found in text.matches(of: product) { products[found.1] = String(found.2) }
        let target = #/(shared|\.target)\((?:name:)?"(\w+)",\[([^\]]*)\](?:,path:"([^"]+)")?/#
        targets = text.matches(of: target).map { found in
            let given = found.3.split(separator: ",")
            let place = found.4 ?? (found.1 == "shared" ? "Core/\(found.2)"[...] : found.2)
            return Target(
                name: String(found.2),
                modules: Set(given.map { products[$0] ?? $0.filter { $0 != "\"" } }),
                folder: "\(found.1 == "shared" ? "Sources" : "Tests/Fuzzing")/\(place)")
        }
    }

    /// Imports that the manifest does not know, and types that lie in files which it leaves out.
    func findings(in files: [SourceFile]) -> [Finding] {
        targets.flatMap { target -> [Finding] in
            let own = files.filter(target.holds)
            let all = files.filter { $0.target == target.name }
            let absent = Set(all.filter { !target.holds($0) }.flatMap(FuzzPackage.types))
                .subtracting(own.flatMap(FuzzPackage.types))
            return own.flatMap { file -> [Finding] in
                let code = SwiftCode(blanked: file.code)
                let imports = code.lines.enumerated().compactMap { index, line -> Finding? in
                    guard let module = Imports.module(line), !target.modules.contains(module),
                        !FuzzPackage.toolchain.contains(module)
                    else { return nil }
                    return Finding(
                        path: file.path, line: index + 1,
                        what: "\(FuzzPackage.manifest) does not give \(module) to \(target.name)")
                }
                let borrowed = code.words.filter { absent.contains($0.text) }.map {
                    Finding(
                        path: file.path, line: code.line(at: $0.offset),
                        what: "\($0.text) lies outside of what \(FuzzPackage.manifest) builds")
                }
                return imports + borrowed
            }
        }
    }

    /// The packages that a manifest depends on, with their versions.
    static func packages(in manifest: String) -> [String] {
        manifest.split(separator: "\n").map { $0.filter { $0 != " " } }
            .filter { $0.hasPrefix("tested(\"") }
    }

    /// Names of the types that a file declares at its outermost level.
    private static func types(_ file: SourceFile) -> [String] {
        let kinds: Set<Substring> = ["struct", "enum", "class", "actor", "protocol", "typealias"]
        return SwiftCode(blanked: file.code).lines.compactMap { line in
            let words = line.split { !$0.isLetter && !$0.isNumber && $0 != "_" }
            guard !line.hasPrefix(" "), let index = words.firstIndex(where: kinds.contains),
                index + 1 < words.count
            else { return nil }
            return String(words[index + 1])
        }
    }
}
