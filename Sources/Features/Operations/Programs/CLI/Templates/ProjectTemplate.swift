import ArgumentParser

/// The project that `cairn program new` writes: the same counter in each language.
enum ProjectTemplate: String, CaseIterable, ExpressibleByArgument {
    case swift, c, rust

    /// The contents by file name.
    func files(program name: String) -> [String: String] {
        var files =
            switch self {
            case .swift: Self.swiftFiles
            case .c: Self.cFiles
            case .rust: Self.rustFiles
            }
        files["tests.json"] = Self.tests
        return files.mapValues { $0.replacing("NAME.wasm", with: "\(name).wasm") + "\n" }
    }

    private static let tests = """
        [
          {"call": "add", "input": "40", "output": "40", "events": ["added"]},
          {"call": "add", "input": "2", "output": "42"},
          {"call": "add", "input": "two", "refused": "not-a-number"},
          {"call": "add", "input": "1000000", "refused": "too-large"},
          {"query": "total", "output": "42"},
          {"query": "total", "member": 2, "output": "0"}
        ]
        """
}
