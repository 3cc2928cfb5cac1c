import CFeatureFiles
import CairnKit

/// The project that `cairn program new` writes: the same counter in each language. The files are in
/// the feature's `Embedded` folder.
enum ProjectTemplate: String, CaseIterable, ExpressibleByArgument {
    case swift, c, rust

    /// The contents by file name.
    func files(program name: String) -> [String: String] {
        var files = ["tests.json": String(cString: cairn_template_tests)]
        for file in UnsafeBufferPointer(start: cairn_templates, count: cairn_template_count)
        where String(cString: file.language) == rawValue {
            files[String(cString: file.name)] = String(cString: file.text)
        }
        return files.mapValues { $0.replacing("NAME.wasm", with: "\(name).wasm") }
    }
}
