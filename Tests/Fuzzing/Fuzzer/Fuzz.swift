import CFuzzer
import FuzzEntries
import Glibc

/// The decoder to fuzz. It is no argument, because libFuzzer starts copies of itself to merge.
private let entry: FuzzEntry = {
    let name = getenv("FUZZ_ENTRY").map { String(cString: $0) } ?? ""
    guard let entry = FuzzEntry(rawValue: name) else {
        let names = FuzzEntry.allCases.map(\.rawValue).joined(separator: ", ")
        print("error: FUZZ_ENTRY is \"\(name)\", but must be one of \(names)")
        exit(2)
    }
    return entry
}()

/// What libFuzzer calls with each input.
@_cdecl("LLVMFuzzerTestOneInput")
func fuzz(_ start: UnsafePointer<UInt8>?, _ count: Int) -> Int32 {
    entry.fuzz(start, count: count)
}

@main
enum Fuzz {
    static func main() {
        print("fuzzing \(entry)")
        var count = CommandLine.argc
        var arguments: UnsafeMutablePointer<UnsafeMutablePointer<CChar>?>? = CommandLine.unsafeArgv
        exit(LLVMFuzzerRunDriver(&count, &arguments, fuzz))
    }
}
