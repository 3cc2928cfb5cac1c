// SwiftPM looks for XCTMain.swift above each test target, and this target leads it there.
