// The entry point of the test program that make builds. With this file SwiftPM does not look for
// XCTest cases, of which there are none, and so those builds need no index store.
import Dispatch
import Testing

// No top-level `await`: its symbol would clash with that of the asynchronous `main` of `cairn`,
// which is linked in, and the command would run in place of the tests.
Task { await Testing.__swiftPMEntryPoint() as Never }
dispatchMain()
