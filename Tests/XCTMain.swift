// The entry point of the test program. With this file SwiftPM does not look for XCTest cases, of
// which there are none, and so builds need no index store.
import Dispatch
import Testing

// `swift test` also calls the program as XCTest's, to list those cases and to run them.
if CommandLine.arguments.contains("--dump-tests-json") {
    print(#"{"name":"All tests","tests":[]}"#)
} else if CommandLine.arguments.contains("swift-testing") {
    // No top-level `await`: its symbol would clash with that of the asynchronous `main` of `cairn`,
    // which is linked in, and the command would run in place of the tests.
    Task { await Testing.__swiftPMEntryPoint() as Never }
    dispatchMain()
}
