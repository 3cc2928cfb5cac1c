import CWasmtime
import Contracts
import FoundationEssentials
import LedgerCore
import Synchronization

/// The one build of wasmtime that this release runs programs with (`Scripts/wasmtime.sh`).
package enum Wasmtime {
    static let version = "48.0.0"
    /// SHA-256 of the library for x86-64 and for arm64. It has no function that tells its version.
    private static let digests = [
        "82d77282a932ab09e4bad32cd3ac082114da981559db04c49b70049f98ae7644",
        "083db8f31104cfa7b587a26047bb86f9cd5151597ae92470abc8aadf292fc841",
    ]
    private static let isLoaded = Mutex(false)

    /// Loads the library unless it is loaded.
    ///
    /// - Throws: `ExecutionFailure`.
    package static func load() throws {
        try isLoaded.withLock { isLoaded in
            if isLoaded { return }
            let path = try find(among: places())
            var message = cairn_wasm_message()
            isLoaded = cairn_wasm_load(path, &message)
            guard isLoaded else { throw missing("cannot be loaded: \(message.string)") }
        }
    }

    static func places() throws -> [String] {
        if let named = ProcessInfo.processInfo.environment["CAIRN_WASMTIME"] {
            // dlopen would search for a bare name, and might load another file than was checked.
            return [named.hasPrefix("/") ? named : "./" + named]
        }
        // The link names its folder even after an upgrade has replaced the file.
        let program = try FileManager.default.destinationOfSymbolicLink(atPath: "/proc/self/exe")
        let folder = URL(filePath: program).deletingLastPathComponent().path
        return [folder + "/libwasmtime.so", folder + "/../lib/cairn/libwasmtime.so"]
    }

    static func find(among paths: [String]) throws -> String {
        for path in paths {
            guard let bytes = FileManager.default.contents(atPath: path) else { continue }
            guard digests.contains(Digest.sha256([UInt8](bytes)).description) else {
                throw missing("is another version, or damaged")
            }
            return path
        }
        throw missing("is missing")
    }

    private static func missing(_ problem: String) -> ExecutionFailure {
        ExecutionFailure(
            "programs need wasmtime \(version), and libwasmtime.so \(problem)",
            hint: "install Cairn again, or set CAIRN_WASMTIME to that file")
    }
}

extension cairn_wasm_message {
    /// On one line, in printable ASCII: it may quote a module.
    var string: String {
        let words = withUnsafeBytes(of: text) { Array($0.prefix { $0 != 0 }) }
            .split { !(0x21...0x7e).contains($0) }
        return String(decoding: Array(words.joined(separator: [0x20])), as: UTF8.self)
    }
}
